// htmx performs the live updates. This script lets the user pause them, says when the page is not current, and keeps an update or a double
// click from causing an action that the user did not intend.
"use strict";

const updates = document.getElementById("updates");
const trouble = document.getElementById("trouble");

let paused = sessionStorage.getItem("updates") === "off";
// asOf is the time of the data on the page, and failure says why the latest request has not renewed it.
let asOf = document.body.dataset.asOf;
let failure = "";

function showBanner(text) {
  trouble.hidden = text === "";
  if (trouble.textContent !== text) trouble.textContent = text;
}

function showState() {
  const live = document.querySelector("#live[hx-get]") !== null;
  const failed = failure || (live && document.getElementById("count-failed") ? "Counting has failed." : "");
  const reason = live && paused ? "Updates are paused." : failed;
  updates.hidden = !live;
  updates.setAttribute("aria-pressed", !paused);
  updates.textContent = paused ? "Paused" : failed ? "Not live" : "Live";
  document.body.classList.toggle("failing", failed !== "");
  showBanner(reason && `${reason} This page shows data from ${asOf}.`);
}

function fail(reason) {
  failure = reason;
  showState();
}

function updateNow() {
  document.querySelector("#live[hx-get]")?.dispatchEvent(new Event("every"));
}

showState();
updates.addEventListener("click", () => {
  paused = !paused;
  sessionStorage.setItem("updates", paused ? "off" : "on");
  showState();
  updateNow();
});
document.addEventListener("visibilitychange", updateNow);

// The browser fails a page's requests when the user leaves it, which htmx would report as an error. An aborted request is not one.
let leaving = false;
window.addEventListener("pagehide", () => {
  leaving = true;
  for (const element of document.querySelectorAll(".htmx-request")) element.dispatchEvent(new Event("htmx:abort"));
});
window.addEventListener("pageshow", () => {
  leaving = false;
});

document.addEventListener("htmx:before:request", (event) => {
  const byTimer = event.target.id === "live";
  if (leaving || (byTimer && (document.hidden || paused))) event.preventDefault();
});

// Only a successful answer from the web UI itself may replace content. Any other page is taken for the sign-in page of a proxy or of the
// application. A redirect to another site cannot be told from a network error.
document.addEventListener("htmx:after:request", (event) => {
  const { response, text } = event.detail.ctx;
  const answer = new DOMParser().parseFromString(text, "text/html");
  const ours = answer.body?.dataset.asOf !== undefined;
  if (ours && response.status === 200) {
    if (event.target.id === "live") asOf = answer.body.dataset.asOf;
    failure = "";
    return;
  }
  event.preventDefault();
  if (ours) fail(`The last update failed: ${answer.getElementById("problem")?.textContent.replace(/\.$/, "")}.`);
  else if (response.status < 400 || response.status === 401 || response.status === 403) fail("You are signed out. Reload the page to sign in.");
  else fail(`The last update failed with status ${response.status}.`);
});
document.addEventListener("htmx:error", () => fail("The server is not responding, or you are signed out."));
document.addEventListener("htmx:after:swap", showState);

// An update can put another button under the pointer or the focus. The first click on that button is ignored, unless the user has left
// the button in between.
let pointer = [-1, -1];
let aimedAt = [];
const replaced = new WeakSet();
const controlAt = (element) => element?.closest("#live :is(a, button)");
const currentControls = () => [document.elementFromPoint(...pointer), document.activeElement].map(controlAt);
const purpose = (control) => control?.getAttribute("href") ?? control?.value;

document.addEventListener("pointermove", (event) => {
  pointer = [event.clientX, event.clientY];
});
document.addEventListener("htmx:before:swap", () => {
  aimedAt = currentControls().map(purpose);
});
document.addEventListener("htmx:after:swap", () => {
  for (const [i, control] of currentControls().entries()) {
    if (control?.matches(".button, button") && aimedAt[i] !== undefined && aimedAt[i] !== purpose(control)) replaced.add(control);
  }
});
for (const type of ["pointerout", "focusout"]) document.addEventListener(type, (event) => replaced.delete(event.target));

document.addEventListener("click", (event) => {
  if (replaced.delete(controlAt(event.target))) {
    event.preventDefault();
    showBanner("An update has just changed this button, so nothing was done. Press it again if you mean it.");
  } else if (event.detail > 1 && event.target.closest("form[method=post] button")) {
    event.preventDefault(); // the second half of a double click, which may have begun on the previous page
  }
});

// A page sends one action. The browser may keep the page, and show it again when the user goes back.
let sent = false;
document.addEventListener("submit", (event) => {
  if (event.target.getAttribute("method") !== "post") return;
  if (sent) {
    event.preventDefault();
    showBanner("The form has been sent already. If no answer comes, reload the page to see what was done.");
  }
  sent = true;
});
window.addEventListener("pageshow", () => {
  sent = false;
});

// The result of an action on several tasks is the answer to its form. Without another address, a reload would send that form again.
if (document.body.dataset.page === "operated") history.replaceState(null, "", document.getElementById("back").href);
