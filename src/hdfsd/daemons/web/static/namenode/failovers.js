// The failover tab of a NameNode's page: which NameNode was active when, and why that changed.

import { panel } from "/static/daemon.js";
import { count, duration, element, facts, message, plural, show, state, svg, table, time } from "/static/page.js";
import { refresh } from "/static/refresh.js";
import { json } from "/static/requests.js";

const RANGES = [["10 minutes", 600_000], ["1 hour", 3_600_000], ["1 day", 86_400_000], ["7 days", 604_800_000], ["everything", Infinity]];
const ROW = 30;
const LABELS = 22;
const LATE = 1000; // The lag in milliseconds that the usual delay of a write no longer explains.

const view = { range: null, failover: null };

export async function showFailovers() {
  let report;
  try {
    report = await json("/failovers", { limitMs: 20_000 });
  } catch (error) {
    if (error.status !== 404) throw error;
    show("failovers", panel("Failovers", element("p", {}, error.message)));
    return;
  }
  const changes = changesOf(report);
  const chosen = changes.find((change) => change.began === view.failover) ?? changes.at(-1);
  show(
    "failovers",
    panel("Who was active", summary(report), periods(report, changes)),
    chosen && panel(`How ${chosen.namenode} became active`, steps(chosen)),
    panel("Changes", list(changes, chosen)),
    panel("NameNodes and controllers", nodes(report)),
    panel("Journals", journals(report)),
    panel("What would happen now", element("ul", {}, report.forecast.map((entry) => element("li", {}, entry.text)))),
  );
  warn(report);
}

function warn(report) {
  const troubles = [];
  for (const node of report.namenodes) {
    if (!node.state) troubles.push(`NameNode ${node.id} does not answer: ${node.trouble}`);
    else if (node.trouble) troubles.push(`NameNode ${node.id} is not healthy: ${node.trouble}`);
    const { error, lock } = node.controller;
    if (error && report.automatic_failover) troubles.push(`The failover controller of ${node.id} can't be asked: ${error}`);
    if (lock?.error) troubles.push(`The controller of ${node.id} can't read the lock: ${lock.error}`);
  }
  message("warn", troubles.join("\n"), "failovers");
}

function summary(report) {
  const { active } = report;
  if (!active) return element("p", {}, state("bad", "There is not exactly one active NameNode"));
  const since = active.since_wall_ms ? ` since ${time(active.since_wall_ms)}` : "";
  return element("p", {}, element("strong", {}, active.id), ` is active${since}`, active.because && `, because ${active.because}`, ".");
}

// ---- Changes of the active NameNode, with the records of all processes

function changesOf(report) {
  return report.active_periods.map((period, index) => {
    const before = report.active_periods[index - 1];
    const failover = report.failovers.findLast((found) => found.succeeded && found.namenode === period.namenode
      && Math.abs(found.began_wall_ms + found.millis - period.began_wall_ms) < 1000);
    const node = report.namenodes.find((found) => found.id === period.namenode);
    const record = node?.transition_records.findLast((found) => found.to === "active"
      && Math.abs(found.began_wall_ms + found.millis - period.began_wall_ms) < 1000);
    return { ...period, began: period.began_wall_ms, before, failover, record };
  });
}

// Returns the steps with their start and duration in milliseconds, counted from the end of the former active NameNode.
function stepsOf({ began, gap_ms: gap, before, failover, record }) {
  const found = [];
  const start = gap === null ? (failover?.began_wall_ms ?? record?.began_wall_ms ?? began) : began - gap;
  const add = (who, name, from, millis, detail = "") => found.push({ who, name, from: Math.max(0, from - start), millis, detail });
  if (gap !== null) {
    const noticed = failover?.began_wall_ms ?? record?.began_wall_ms ?? began;
    add("", `${before.namenode} is no longer active`, start, Math.max(0, noticed - start), before.ended_by);
  }
  let at = failover?.began_wall_ms;
  for (const step of failover?.steps ?? []) {
    const last = step === failover.steps.at(-1);
    if (!(last && record)) add("controller", step.step, at, step.millis, step.detail);
    at += step.millis;
  }
  at = record?.began_wall_ms;
  for (const step of record?.steps ?? []) {
    add("NameNode", step.step.replaceAll("_", " "), at, step.millis, step.why.replace(/ \([A-Z]\d+\)/, ""));
    at += step.millis;
  }
  return found;
}

// ---- Pictures

function width() {
  const place = document.getElementById("failovers");
  return Math.max(260, Math.min(1180, place.clientWidth - 34));
}

function periods(report, changes) {
  const now = report.asked_wall_ms;
  const first = changes[0]?.began ?? now;
  const range = view.range ?? (RANGES.find(([, length]) => now - length <= (changes.at(-3) ?? changes[0])?.began)?.[1] ?? Infinity);
  const from = Math.max(first, now - range);
  const whole = Math.max(1, now - from);
  const all = width();
  const left = Math.min(110, 12 + 8 * Math.max(...report.namenodes.map((node) => node.id.length)));
  const x = (moment) => left + ((Math.max(from, moment) - from) / whole) * (all - left - 4);
  const height = report.namenodes.length * ROW;
  const parts = report.namenodes.map((node, row) => [
    svg("text", { x: 0, y: row * ROW + 20 }, node.id.length > 12 ? `${node.id.slice(0, 11)}…` : node.id),
    svg("line", { class: "track", x1: left, x2: all - 4, y1: row * ROW + 15, y2: row * ROW + 15 }),
  ]);
  for (const change of changes) {
    const end = change.ended_wall_ms ?? now;
    const row = report.namenodes.findIndex((node) => node.id === change.namenode);
    if (end < from || row < 0) continue;
    const length = Math.max(2, x(end) - x(change.began));
    parts.push(svg("rect", { class: "active", x: x(change.began), y: row * ROW + 4, width: length, height: 22, rx: 3 },
      svg("title", {}, `${change.namenode} was active for ${duration(end - change.began)} from ${time(change.began)}`)));
    const text = duration(end - change.began);
    if (length > text.length * 8) parts.push(svg("text", { class: "on", x: x(change.began) + 7, y: row * ROW + 20 }, text));
    if (change.gap_ms !== null && change.began >= from) {
      const began = change.began - change.gap_ms;
      parts.push(svg("rect", { class: "gap", x: x(began), y: 0, width: Math.max(3, x(change.began) - x(began)), height },
        svg("title", {}, `No active NameNode for ${duration(change.gap_ms)} from ${time(began)}`)));
    }
  }
  const ends = [svg("text", { class: "scale", x: left, y: height + 16 }, time(from)),
    svg("text", { class: "scale", x: all - 4, y: height + 16, "text-anchor": "end" }, "now")];
  const choice = element("label", {}, "Period", element("select", {
    onchange: (event) => {
      view.range = Number(event.target.value);
      refresh();
    },
  }, RANGES.map(([name, length]) => element("option", { value: length, selected: length === range }, name))));
  return [
    element("div", { class: "above" }, choice,
      element("span", { class: "legend" }, element("span", { class: "key active" }), "active ", element("span", { class: "key gap" }), "no active NameNode")),
    svg("svg", { class: "timeline", width: all, height: height + LABELS, role: "img", "aria-label": "When each NameNode was active. The table of changes below has the same data." }, parts, ends),
  ];
}

function steps(change) {
  const found = stepsOf(change);
  const total = Math.max(1, ...found.map((step) => step.from + step.millis));
  const all = width();
  const bars = found.map((step) => {
    const from = (step.from / total) * 100;
    const bar = svg("svg", { class: "step", viewBox: "0 0 100 1", preserveAspectRatio: "none", "aria-hidden": "true" },
      svg("rect", { class: step.who || "outage", x: Math.min(99, from), width: Math.max(1, (step.millis / total) * 100), height: 1 }));
    return { ...step, bar };
  });
  const outage = change.gap_ms === null ? null : `${duration(change.gap_ms)} without an active NameNode`;
  return [
    facts(["When", time(change.began)], ["Outage", outage], ["Cause", change.cause || "no controller has a record of it"],
      ["Former active", change.before && former(change)]),
    element("h3", {}, "Steps"),
    table(`Steps until ${change.namenode} was active`, [
      { title: "Step", cell: (step) => step.name, long: true },
      { title: "Who", cell: (step) => step.who },
      { title: "Start", cell: (step) => `+${duration(step.from)}`, number: true },
      { title: "Duration", cell: (step) => duration(step.millis), number: true },
      ...(all > 560 ? [{ title: "", cell: (step) => step.bar }] : []),
      { title: "Detail", cell: (step) => step.detail, long: true },
    ], bars, { caption: false, filter: false, empty: "No process has a record of the steps." }),
  ];
}

function former({ before, cause }) {
  return cause.includes(before.ended_by) ? before.namenode : `${before.namenode}: ${before.ended_by}`;
}

// ---- Tables

function list(changes, chosen) {
  const look = (change) => element("button", {
    class: "button", type: "button", "aria-pressed": String(change === chosen),
    onclick: () => {
      view.failover = change.began;
      refresh();
    },
  }, "Steps");
  return table("Changes of the active NameNode", [
    { title: "Active from", value: (row) => row.began, cell: (row) => time(row.began), tight: true },
    { title: "NameNode", value: (row) => row.namenode, tight: true },
    { title: "Outage before", value: (row) => row.gap_ms ?? 0, cell: (row) => (row.gap_ms === null ? "–" : duration(row.gap_ms)), number: true },
    { title: "Until", value: (row) => row.ended_wall_ms ?? Infinity, cell: (row) => (row.ended_wall_ms ? time(row.ended_wall_ms) : "now"), tight: true },
    { title: "Cause", value: (row) => row.cause, long: true },
    { title: "", cell: look },
  ], [...changes].reverse(), { caption: false, empty: "No process has a record of an active NameNode." });
}

// Builds the badge of a NameNode of /failovers or /namenodes.
export function namenodeState(node) {
  if (!node.state) return state("bad", "does not answer");
  if (node.trouble) return state("warn", `${node.state}, unhealthy`);
  return state(node.state === "active" ? "good" : "idle", node.state);
}

function nodes(report) {
  const newest = report.namenodes.find((node) => node.state === "active")?.applied_txid;
  const lag = (node) => (newest === undefined || newest === null || node.applied_txid === null ? null : Math.max(0, newest - node.applied_txid));
  const controller = ({ controller: { error, election, health } }) => error
    ?? `${election.means} since ${time(election.since_wall_ms)}. Last check of the NameNode: ${health.reason}`;
  return table("NameNodes and their failover controllers", [
    { title: "NameNode", tight: true, value: (node) => node.id, cell: (node) => element("a", { href: `${node.page}/dfshealth.html#tab-failover` }, node.id) },
    { title: "State", value: (node) => node.state ?? "", cell: namenodeState },
    { title: "Last transaction", value: (node) => node.applied_txid ?? -1, cell: (node) => (node.applied_txid === null ? "–" : count(node.applied_txid)), number: true },
    { title: "Lag", value: (node) => lag(node) ?? -1, cell: (node) => (lag(node) === null ? "–" : plural(lag(node), "transaction")), number: true },
    { title: "Controller", value: controller, long: true },
  ], report.namenodes, { caption: false });
}

// A journal that accepts edits may still be behind, because it hangs.
function journalState({ InSync: accepts, LagMs: lag }) {
  if (!accepts) return ["bad", "out of sync"];
  return lag >= LATE ? ["warn", "behind"] : ["good", "in sync"];
}

export function journalTable(name, rows, empty) {
  return table(name, [
    { title: "Journal", value: (row) => row.Journal, long: true },
    { title: "State", value: (row) => journalState(row)[1], cell: (row) => state(...journalState(row)) },
    { title: "Last transaction", value: (row) => row.AckedTxId, cell: (row) => count(row.AckedTxId), number: true },
    { title: "Lag", value: (row) => row.LagTxns, cell: (row) => (row.LagTxns || row.LagMs ? `${plural(row.LagTxns, "transaction")}, ${duration(row.LagMs)}` : "none"), number: true },
    ...(rows.some((row) => row.Reason) ? [{ title: "Reason", value: (row) => row.Reason ?? "", long: true }] : []),
  ], rows, { caption: false, empty });
}

function journals(report) {
  const found = report.namenodes.find((node) => node.state === "active")?.journals ?? [];
  return journalTable("Journals of the active NameNode", found, "No active NameNode reports its journals.");
}
