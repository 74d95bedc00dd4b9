// What the overviews of all daemons show: panels, and the last warnings and errors of the process.

import { ago, bytes, count, element, facts, meter, percent, show, state, time } from "/static/page.js";
import { json, Refused } from "/static/requests.js";

const SHOWN = 10;
const LOGGED = "Last warnings and errors in the log";
const KINDS = { WARNING: "warn", ERROR: "bad", CRITICAL: "bad" };

export function panel(title, ...content) {
  return element("section", { class: "panel" }, element("h2", {}, title), content);
}

// Builds a list of texts in a fixed-width font.
export function list(texts) {
  return element("ul", {}, texts.map((text) => element("li", { class: "code" }, text)));
}

// All pages use this one definition of "full". Hadoop's "non-DFS used" can't serve for it, because it
// leaves out the space that a file system reserves for root, which HDFS can't use either.
export const FULL = "Full is the share of the capacity that is not free for new blocks, whether HDFS, other files or a reserve takes it.";

// Returns the share of the capacity that is not free, from 0 to 1.
export function fullShare(total, free) {
  return total > 0 ? Math.max(0, total - free) / total : 0;
}

export function fullText(total, free) {
  return total > 0 ? percent(fullShare(total, free), 1) : "–";
}

// Draws how full disks are: first the part that HDFS uses, then the rest of what is not free.
export function fullMeter(total, used, free, suffix = "") {
  return meter(used, total, total > 0 ? fullText(total, free) + suffix : "no capacity", { other: Math.max(0, total - used - free) });
}

// Shows how the space of a cluster or a DataNode is used.
export function space(total, used, free) {
  const named = (kind, name) => [element("span", { class: `key ${kind}` }), name];
  return [
    fullMeter(total, used, free, " full"),
    facts([named("used", "Used by HDFS"), bytes(used)], [named("other", "Other files, reserves"), bytes(Math.max(0, total - used - free))],
      [named("free", "Free"), bytes(free)], ["Capacity", bytes(total)]),
    note(FULL),
  ];
}

export function note(text) {
  return element("p", { class: "muted note" }, text);
}

// In secure mode, only administrators see the names of files. The link makes a browser send its ticket.
export function loginNote() {
  return element("p", { class: "muted note" }, "Only administrators see the names of files. ",
    element("a", { href: `?login=true${location.hash}` }, "Log in"));
}

// Shows a point in time. A narrow column breaks it between date and time.
export function when(milliseconds) {
  if (!(milliseconds > 0)) return "–";
  const [date, hour] = time(milliseconds).split(" ");
  return element("time", { datetime: new Date(milliseconds).toISOString() },
    element("span", {}, date), " ", element("span", {}, hour));
}

// Returns how long ago a point in time was.
export function fromNow(milliseconds) {
  return milliseconds > 0 ? ago(Date.now() - milliseconds) : "never";
}

// Fills the part of the page with the id `errors`.
export async function showErrors() {
  try {
    const { errors } = await json("/lastErrors");
    show("errors", panel(LOGGED, entries(errors, described, "This process has logged none since its start.")));
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    show("errors", panel(LOGGED, element("p", { class: "muted" }, error.message)));
  }
}

// Shows entries one below the other, which fits a phone better than a table. Older entries are folded.
export function entries(rows, content, empty = "There were none since the start.") {
  if (!rows.length) return element("p", { class: "muted" }, empty);
  const entry = (row) => element("div", { class: "entry" }, content(row));
  const older = rows.slice(SHOWN);
  return [
    rows.slice(0, SHOWN).map(entry),
    older.length > 0 && element("details", { class: "entry" }, element("summary", {}, `${count(older.length)} older`), older.map(entry)),
  ];
}

function described(row) {
  const times = row.count > 1 && `${count(row.count)} times since ${time(row.first_ms)}`;
  return [
    element("div", { class: "line" }, when(row.last_ms), state(KINDS[row.level] ?? "idle", row.level.toLowerCase()),
      element("span", { class: "muted" }, [row.logger, times].filter(Boolean).join(", "))),
    element("div", { class: "text" }, row.message),
  ];
}
