// This script keeps the links to actions in step with the forms beside them.
"use strict";

// The actions on all matches use the search that the server has run. They are withdrawn while the form shows another one.
const filters = document.getElementById("filters");

function isEdited(field) {
  if (field.type === "checkbox") return field.checked !== field.defaultChecked;
  if (field.options) return field.selectedIndex !== Math.max(0, [...field.options].findIndex((option) => option.defaultSelected));
  return field.value !== field.defaultValue;
}

function compareSearch() {
  document.getElementById("search-changed").hidden = ![...filters.querySelectorAll("input, select")].some(isEdited);
}

if (filters) {
  filters.addEventListener("input", compareSearch);
  window.addEventListener("pageshow", () => setTimeout(compareSearch)); // after the browser has restored the fields
}

// The second step of discarding duplicates starts with the reason that was typed for the first.
document.addEventListener("input", (event) => {
  const link = document.getElementById("only-duplicates");
  if (!link || event.target.name !== "reason") return;
  const url = new URL(link.href);
  url.searchParams.set("reason", event.target.value);
  link.href = url;
});
