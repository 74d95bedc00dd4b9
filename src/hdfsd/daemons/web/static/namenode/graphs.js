// The graphs of the last hour on a NameNode's overview. uPlot draws them; the page loads it as a global.

import { bytes, count, element, show, time } from "/static/page.js";
import { json } from "/static/requests.js";

const HEIGHT = 140;
const SHORTEST_MS = 120_000;
const FONT = "11px system-ui, sans-serif";

const decimal = (value) => count(Number(value.toPrecision(3)));
const rate = (value) => `${decimal(value)}/s`;
const milliseconds = (value) => `${decimal(value)} ms`;
const size = (value) => bytes(Math.round(value));
const SIZE_STEPS = Array.from({ length: 60 }, (_, power) => 2 ** power);
const WHOLE_STEPS = Array.from({ length: 12 }, (_, power) => [1, 2, 5].map((digit) => digit * 10 ** power)).flat();

// Each line has a name, the CSS class of its colour, and a function that takes its values from /history.
const GRAPHS = [
  { title: "Calls", format: rate, lines: [
    ["Clients", "first", (all) => all.client_calls_per_second], ["Daemons", "second", (all) => all.daemon_calls_per_second]] },
  { title: "Mean latency of calls", format: milliseconds, lines: [
    ["Clients", "first", (all) => all.client_latency_ms], ["Daemons", "second", (all) => all.daemon_latency_ms]] },
  { title: "Bytes of calls", format: (value) => `${size(value)}/s`, steps: SIZE_STEPS, lines: [
    ["Received", "first", (all) => all.received_bytes_per_second], ["Sent", "second", (all) => all.sent_bytes_per_second]] },
  { title: "Capacity", format: size, steps: SIZE_STEPS, lines: [
    ["Used by HDFS", "first", (all) => all.used_bytes], ["Free", "second", (all) => all.remaining_bytes], ["Total", "other", (all) => all.capacity_bytes]] },
  { title: "Missing blocks", format: count, steps: WHOLE_STEPS, empty: "Only the active NameNode counts them.", lines: [
    ["Missing", "bad", (all) => all.missing_blocks], ["Under-replicated", "amber", (all) => all.under_replicated_blocks]] },
];

let drawers = null; // One function for each graph that draws new data, once the graphs exist.

export async function showGraphs() {
  let history;
  try {
    history = await json("/history");
  } catch {
    return; // A BackupNode keeps no history, and the page's message already reports other failures.
  }
  if (!drawers) {
    const figures = GRAPHS.map(() => element("figure", {}));
    document.getElementById("graphs").append(element("section", { class: "panel" },
      element("div", { class: "line heading" }, element("h2", {}, "Last hour"), element("span", { class: "muted", id: "graphs-period" })),
      element("div", { class: "graphs" }, figures)));
    drawers = GRAPHS.map((graph, index) => create(graph, figures[index]));
  }
  const { asked_wall_ms: now, period_ms: period, interval_ms: interval, series } = history;
  const first = series.wall_ms[0] ?? now;
  const isShort = now - first < period - 3 * interval;
  show("graphs-period", `as this NameNode saw it${isShort ? `, since its start at ${time(first).slice(11, 16)}` : ""}`);
  for (const draw of drawers) draw(series, { min: Math.min(first, now - SHORTEST_MS), max: now });
}

// Returns a function that reads a colour of the style sheet, so that a redraw follows the colour scheme.
const colour = (name, alpha = "") => () => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim() + alpha;

function create(graph, figure) {
  const legend = element("div", { class: "legend" });
  const place = element("div", { class: "plot", role: "img" });
  figure.append(element("figcaption", {}, graph.title), legend, place);
  const describe = (plot) => show(legend, legendOf(graph, plot.data, plot.cursor.idx));
  const axis = { stroke: colour("muted"), font: FONT, ticks: { show: false }, gap: 4 };
  const plot = new uPlot({
    width: place.clientWidth, height: HEIGHT, ms: 1, padding: [8, 14, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, points: { show: false }, sync: { key: "last hour" } },
    scales: { y: { range: (_, low, high) => [0, high > 0 ? high * 1.1 : 1] } },
    axes: [
      { ...axis, size: 26, gap: 9, space: 70, grid: { show: false }, incrs: [1, 2, 5, 10, 15, 30, 60].map((minutes) => minutes * 60_000),
        values: (_, moments) => moments.map((moment) => time(moment).slice(11, 16)) },
      { ...axis, size: 62, space: 28, grid: { stroke: colour("line"), width: 1 }, ...(graph.steps && { incrs: graph.steps }),
        values: (_, values) => values.map(graph.format) },
    ],
    series: [{}, ...graph.lines.map(([, kind], index) => ({
      stroke: colour(kind), width: 1.75, fill: index === 0 ? colour(kind, "22") : undefined,
      points: { show: false, size: 5, fill: colour(kind), filter: (self, line) => isolated(self.data[line]) },
    }))],
    hooks: { setCursor: [describe] },
  }, [[], ...graph.lines.map(() => [])], place);
  new ResizeObserver(() => place.clientWidth && plot.setSize({ width: place.clientWidth, height: HEIGHT })).observe(place);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => plot.redraw());
  return (series, period) => {
    const data = graph.lines.map(([, , values]) => values(series));
    plot.batch(() => {
      plot.setData([series.wall_ms, ...data], false);
      plot.setScale("x", period);
    });
    const highest = graph.lines.map(([name], index) => `${name} at most ${graph.format(Math.max(0, ...data[index]))}`);
    place.setAttribute("aria-label", `${graph.title} in the last hour: ${highest.join(", ")}`);
    describe(plot);
  };
}

// Returns the indexes of the values without neighbours, which a line alone would not show.
function isolated(values) {
  const known = (index) => (values[index] ?? null) !== null;
  const found = [...values.keys()].filter((index) => known(index) && !known(index - 1) && !known(index + 1));
  return found.length ? found : null;
}

// Lists the lines with their values under the pointer, or else with their newest values.
function legendOf(graph, [moments, ...data], pointed) {
  const at = pointed ?? moments.length - 1;
  if (graph.empty && data[0][at] === null) return element("span", { class: "muted" }, graph.empty);
  return [
    graph.lines.map(([name, kind], index) => {
      const value = data[index][at] ?? null;
      return element("span", {}, element("span", { class: `key ${kind}` }), `${name} `, element("strong", {}, value === null ? "–" : graph.format(value)));
    }),
    at === pointed && element("span", { class: "muted moment" }, time(moments[at]).slice(11)),
  ];
}
