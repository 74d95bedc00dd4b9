// The tab "Usage" of a NameNode's page: who fills the cluster, as of the newest checkpoint.

import { panel } from "/static/daemon.js";
import { ago, bytes, count, element, meter, percent, plural, show, table, time } from "/static/page.js";
import { refresh } from "/static/refresh.js";
import { Refused } from "/static/requests.js";
import { treemap } from "/static/namenode/treemap.js";
import { jsonAsUser, setUser, user } from "/static/webhdfs.js";

const SMALL_SHARES = [0.1, 0.3, 0.5, 0.7, 0.9];
const ACCESS_TIMES = {
  off: "Access times are off (dfs.namenode.accesstime.precision is 0), so only changes count.",
  not_seen: "No file was read after its last change.",
};
const view = { path: "/", measure: "disk_bytes", colour: "age" };
let known = null; // The last report, and its directories by path.

export async function showUsage() {
  let answer;
  try {
    answer = await jsonAsUser("/usage", { known: known?.report.image.txid ?? "" });
  } catch (error) {
    if (!(error instanceof Refused) || ![401, 403].includes(error.status)) throw error;
    known = null;
    // A refresh would disturb a reader who is typing.
    if (!document.activeElement?.closest("#usage input")) show("usage", refusal(error));
    return;
  }
  if (answer.report) known = { report: answer.report, directories: linked(answer.tree) };
  draw(answer);
}

function refusal(error) {
  const use = (event) => {
    event.preventDefault();
    setUser(event.target.elements.user.value.trim());
    document.activeElement.blur();
    refresh();
  };
  return panel("Only for administrators", element("p", { class: "text" }, error.message),
    element("form", { onsubmit: use }, element("label", {}, "User", element("input", { name: "user", value: user(), size: 12 })),
      " ", element("button", { class: "button" }, "Use")),
    element("p", { class: "muted note" }, "With Kerberos or a web login, leave the field empty."));
}

function linked(rows) {
  for (const row of rows) {
    row.children = [];
    row.above = rows[row.parent];
    row.path = row.above ? `${row.above.above ? row.above.path : ""}/${row.name}` : "/";
    row.above?.children.push(row);
  }
  return new Map(rows.map((row) => [row.path, row]));
}

function draw(answer) {
  const notes = [
    answer.failure && element("p", { class: "message bad" }, answer.failure),
    answer.is_working && element("p", { class: "muted", role: "status" }, "Reading the newest checkpoint …"),
  ].filter(Boolean);
  // The image of transaction 0 is the empty one that formatting writes.
  if (!known?.report.image.txid) return show("usage", panel("Usage", notes.length > 0 ? notes : firstCheckpoint()));
  const { report, directories } = known;
  const here = directories.get(view.path) ?? directories.get("/");
  const change = (changes) => {
    Object.assign(view, changes);
    draw(answer);
  };
  const open = ({ path }) => {
    change({ path });
    document.getElementById("usage-map").scrollIntoView({ block: "nearest" });
  };
  const link = (path, text = path) => (directories.has(path)
    ? element("button", { class: "link", type: "button", onclick: () => open({ path }) }, text) : text);
  const { image } = report;
  const later = Math.max(0, answer.applied_txid - image.txid);
  const width = document.getElementById("usage-map")?.clientWidth;
  const map = here[view.measure] > 0
    ? width && treemap(here, { width, height: Math.min(520, width), measure: view.measure, shade, describe, open })
    : element("p", { class: "muted" }, "There is nothing to draw here.");
  show(
    "usage",
    element("div", { class: "usage" },
      element("section", { class: "panel" },
        element("h2", { class: "path" }, trail(here, link)),
        element("div", { class: "above" },
          choice("Area", "measure", { disk_bytes: "bytes on the disks", files: "files" }, change),
          choice("Colour", "colour", { age: "age", small: "share of small files" }, change)),
        element("div", { id: "usage-map" }, map || null),
        legend(report),
        element("p", { class: "muted note" },
          `Checkpoint of transaction ${image.txid}, saved ${ago(Date.now() - image.saved_ms)} (${time(image.saved_ms)}). `,
          later > 1 && `It lacks the last ${count(later)} transactions.`),
        notes),
      element("div", {}, inside(here, link), ages(here, report))),
    element("h2", {}, "In the whole namespace"),
    element("div", { class: "panels" }, lists(report, link)),
  );
  // The map gets its size from its place, which the first drawing has only now created.
  if (width === undefined) draw(answer);
}

function firstCheckpoint() {
  return [
    element("p", {}, "Usage is counted from checkpoints, and this NameNode has none yet. A standby or a SecondaryNameNode makes one "
      + "every dfs.namenode.checkpoint.period, by default every hour."),
    element("p", {}, "To save one now, run this command as a superuser:"),
    element("pre", { class: "command" }, "hdfsd dfsadmin -saveNamespace"),
  ];
}

function describe(one) {
  return [one.name, bytes(one.disk_bytes), plural(one.files, "file"), `${percent(one.small_files, one.files - one.snapshot_files)} small`];
}

function trail(directory, link) {
  const parts = [];
  for (let at = directory; at.above; at = at.above) parts.unshift(" / ", at === directory ? at.name : link(at.path, at.name));
  return [directory.above ? link("/", "All") : "All files", parts];
}

function choice(title, key, options, change) {
  return element("label", {}, title, element("select", { onchange: (event) => change({ [key]: event.target.value }) },
    Object.entries(options).map(([value, text]) => element("option", { value, selected: value === view[key] }, text))));
}

// Returns the bytes on the disks without those that a directory has only through snapshots.
const present = (directory) => directory.disk_bytes_by_age.reduce((sum, one) => sum + one);

// Returns the class of a directory's colour. Its age is that of its median byte.
function shade(directory) {
  if (view.colour === "small") return `shade-${SMALL_SHARES.filter((least) => directory.small_files >= least * Math.max(1, directory.files - directory.snapshot_files)).length}`;
  const current = present(directory);
  if (directory.disk_bytes > 2 * current) return "shade-snapshot";
  let left = current / 2;
  return `shade-${Math.max(0, directory.disk_bytes_by_age.findIndex((one) => (left -= one) < 0))}`;
}

function ageText({ from_days: from, to_days: to }) {
  if (to === null) return `${from} days or more`;
  return from > 0 ? `${from} to ${to} days` : "less than a day";
}

function legend(report) {
  const texts = view.colour === "age" ? report.ages.map(ageText) : [`below ${100 * SMALL_SHARES[0]} %`, ...SMALL_SHARES.map((least) => `from ${100 * least} %`)];
  const key = (kind, text) => element("span", {}, element("span", { class: `key shade-${kind}` }), text);
  return element("p", { class: "line note" }, texts.map((text, index) => key(index, text)), view.colour === "age" && key("snapshot", "mostly in snapshots"));
}

const number = (title, value, format) => ({ title, value, cell: (row) => format(value(row)), number: true });
const ON_DISKS = number("On disks", (row) => row.disk_bytes, bytes);
const FILES = number("Files", (row) => row.files, count);
const SMALL = number("Small", (row) => row.small_files, count);
const list = (title, columns, rows, ...more) => panel(title, table(title, columns, rows, { caption: false, filter: false }), more);

function inside(here, link) {
  const name = { title: "Directory", value: (row) => row.name, cell: (row) => link(row.path, row.name) };
  const largest = here.children.toSorted((a, b) => b[view.measure] - a[view.measure]).slice(0, 10);
  return list("Largest subdirectories", [name, ON_DISKS, FILES, SMALL], largest, element("p", { class: "muted note" },
    `In all: ${plural(here.files, "file")} with ${bytes(here.bytes)}, and ${bytes(here.disk_bytes)} on the disks.`));
}

function ages(here, report) {
  const rows = [...report.ages.map((age, index) => [ageText(age), here.disk_bytes_by_age[index]]), ["in snapshots", here.disk_bytes - present(here)]];
  return list("Time since the last read or change", [
    { title: "Age", cell: ([text]) => text, tight: true },
    { title: "On disks", cell: ([, size]) => meter(size, here.disk_bytes, bytes(size), { limit: 2 }) },
  ], rows, element("p", { class: "muted note" }, ACCESS_TIMES[report.image.access_times]));
}

function lists(report, link) {
  const path = (title) => ({ title, value: (row) => row.path, cell: (row) => link(row.path) });
  const directory = path("Directory");
  const amount = (row, key) => (row.kind === "names" ? count : bytes)(row[key]);
  return [
    list("Largest owners", [{ title: "Owner", value: (row) => row.owner }, ON_DISKS, FILES, SMALL], report.owners),
    list(`Small files, below ${bytes(report.small_bytes)}`, [directory, SMALL, FILES], report.small_files),
    list("Not used for a year", [directory, number("On disks", (row) => row.disk_bytes_by_age.at(-1), bytes)], report.unused),
    list("Only in snapshots", [path("Newest snapshot that has it"), ON_DISKS, FILES], report.snapshots),
    list("In the trash", [directory, number("On disks", (row) => row.disk_bytes - row.snapshot_disk_bytes, bytes),
      number("Files", (row) => row.files - row.snapshot_files, count)], report.trash),
    list("Nearly full quotas", [directory, { title: "Of", value: (row) => row.kind },
      { title: "Used", value: (row) => row.share, cell: (row) => `${amount(row, "used")} of ${amount(row, "quota")}`, number: true }], report.quotas),
  ];
}
