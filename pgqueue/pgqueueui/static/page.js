// This script adds small conveniences to the forms, and draws the charts from the chart data table.
"use strict";

document.getElementById("all")?.addEventListener("change", (event) => {
  for (const box of document.querySelectorAll("#found tbody input")) box.checked = event.target.checked;
});

// page.css switches the heading of a retry with these checkboxes, but cannot switch the title.
document.addEventListener("change", (event) => {
  if (["skip_duplicates", "resume"].includes(event.target.name)) document.title = `${document.querySelector("h1").innerText} · pgqueue`;
});

// Scroll a wide dependency graph to the current task.
const current = document.querySelector(".graph [aria-current]");
if (current) {
  const view = current.closest(".graph");
  view.scrollLeft = current.getBoundingClientRect().right - view.getBoundingClientRect().right + 16;
}

const charts = new Map();
const seriesStyles = [
  { colour: "--created", dash: [4, 3] }, { colour: "--successful", fill: true }, { colour: "--failed", width: 2 },
  { colour: "--waited", fill: true }, { colour: "--successful", dash: [6, 2] }, { colour: "--lost" },
  { colour: "--ran", fill: true }, { colour: "--waited", dash: [6, 2] }, { colour: "--lost" },
];
const formats = {
  tasks: (n) => n.toLocaleString("en"),
  seconds: (n) => (n === 0 ? "0" : n < 1 ? `${Math.round(n * 1000)}ms` : n < 120 ? `${+n.toFixed(1)}s` : `${+(n / 60).toFixed(1)}m`),
};

// read returns a chart's time labels and columns from the chart data table.
function read(columns) {
  const rows = [...document.querySelectorAll("#minutes tbody tr")];
  const value = (row, column) => row.cells[column].querySelector("data")?.value;
  return {
    names: columns.map((c) => document.querySelector("#minutes thead tr").cells[c].textContent),
    minutes: rows.map((row) => row.cells[0].textContent),
    data: [rows.map((_, i) => i), ...columns.map((c) => rows.map((row) => (value(row, c) === undefined ? null : Number(value(row, c)))))],
  };
}

function draw() {
  for (const plot of document.querySelectorAll(".plot")) {
    const columns = plot.dataset.columns.split(" ").map(Number);
    const { names, minutes, data } = read(columns);
    let chart = charts.get(plot);
    if (!chart) {
      chart = new uPlot(options(plot, columns, names), data, plot);
      chart.ctx.canvas.setAttribute("role", "img");
      chart.ctx.canvas.setAttribute("aria-label", plot.dataset.label);
      chart.root.querySelector(".u-legend").setAttribute("aria-hidden", "true");
      charts.set(plot, chart);
    }
    chart.minutes = minutes;
    chart.setData(data);
  }
}

// isolatedPoints returns the indexes of values that have no neighbor. They need a dot, because no line reaches them.
function isolatedPoints(chart, series) {
  const values = chart.data[series];
  return [...values.keys()].filter((i) => values[i] != null && values[i - 1] == null && values[i + 1] == null);
}

function options(plot, columns, names) {
  const style = getComputedStyle(document.documentElement);
  const colour = (name) => style.getPropertyValue(name).trim();
  const ticks = Number(document.querySelector("#minutes").dataset.ticks);
  const format = formats[plot.dataset.unit];
  const line = { stroke: colour("--muted"), font: "11px system-ui, sans-serif", grid: { stroke: colour("--line"), width: 1 }, ticks: { show: false } };
  return {
    width: plot.clientWidth, height: 190,
    scales: { x: { time: false }, y: { range: (_, __, max) => [0, Math.max(max * 1.1, plot.dataset.unit === "tasks" ? 4 : 0.01)] } },
    axes: [
      { ...line, grid: { show: false }, splits: (u) => [...(u.minutes ?? []).keys()].filter((i) => i % ticks === 0), values: (u, at) => at.map((i) => u.minutes[i]), size: 24 },
      { ...line, values: (_, at) => at.map(format), size: 56, gap: 6 },
    ],
    series: [
      { label: "From", value: (u, i) => (i == null ? "" : u.minutes[i]) },
      ...columns.map((c, i) => {
        const series = seriesStyles[c - 1];
        const stroke = colour(series.colour);
        return {
          label: names[i], stroke, width: series.width ?? 1.5, dash: series.dash, fill: series.fill && stroke + "22",
          points: { size: 4, filter: isolatedPoints }, value: (_, n, __, at) => (at == null ? "" : n === null ? "–" : format(n)),
        };
      }),
    ],
    padding: [6, 18, 0, 0],
    cursor: { drag: { x: false, y: false }, points: { size: 6 } },
  };
}

function redraw() {
  for (const chart of charts.values()) chart.destroy();
  charts.clear();
  draw();
}

draw();
document.addEventListener("htmx:after:swap", draw);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", redraw);
new ResizeObserver(() => {
  for (const [plot, chart] of charts) {
    if (plot.clientWidth !== chart.width) chart.setSize({ width: plot.clientWidth, height: chart.height });
  }
}).observe(document.getElementById("main"));
