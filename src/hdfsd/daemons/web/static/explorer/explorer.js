// The file browser: /explorer.html#/path.

import { explained, learnNameNodes } from "/static/failures.js";
import { closeDetails, rights, showDetails } from "/static/explorer/file_details.js";
import { showHistory } from "/static/explorer/file_history.js";
import { loadHead } from "/static/namenode_head.js";
import { bytes, count, element, encoded, message, show, table, time } from "/static/page.js";
import { join, namesOf, parentOf, resolved } from "/static/explorer/paths.js";
import { every, head } from "/static/refresh.js";
import { Unanswered } from "/static/requests.js";
import { enqueue } from "/static/explorer/uploads.js";
import { change, effectiveUser, read, setUser, user } from "/static/webhdfs.js";

const BATCHES = 5; // The number of batches loaded at once. Hadoop's batches have 1000 entries.

let listing = null; // The listing that is shown or being loaded. Work for any other listing shows nothing.

const link = (path) => `#${encoded(path)}`;

function wanted() {
  const text = location.hash.slice(1);
  try {
    return join(decodeURIComponent(text));
  } catch {
    return join(text); // The path was typed by hand and contains a literal %.
  }
}

// Lists the directory that the address names.
async function open() {
  const directory = wanted();
  const isOther = directory !== listing?.directory;
  const own = { directory, entries: [], remaining: 0, listed: null, error: null, isLoading: false };
  listing = own;
  if (isOther) {
    document.getElementById("where").value = directory;
    draw();
  }
  const named = (name) => { if (own === listing) document.getElementById("user").placeholder = name; };
  effectiveUser().then(named, () => named("")); // The listing shows the failure.
  await load(own);
}

// Loads more entries of a listing, unless that is under way.
async function load(own) {
  if (own.isLoading) return;
  Object.assign(own, { isLoading: true, error: null });
  if (own.listed) queueMicrotask(draw); // The table may be calling this function while it is drawn.
  try {
    for (let batch = 0; batch < BATCHES && own === listing && (own.remaining > 0 || !own.listed); batch += 1) {
      const last = own.entries.at(-1)?.pathSuffix;
      const found = (await read(own.directory, "LISTSTATUS_BATCH", last ? { startAfter: last } : {})).DirectoryListing;
      own.entries.push(...found.partialListing.FileStatuses.FileStatus);
      own.remaining = found.remainingEntries;
      own.listed ??= Date.now();
    }
  } catch (error) {
    own.error = error;
    if (error.exception === "StandbyException") await learnNameNodes(false);
  }
  own.isLoading = false;
  if (own !== listing) return;
  if (own.entries[0]?.pathSuffix === "") { // The path of a file lists the file itself.
    history.replaceState(null, "", link(parentOf(own.directory)));
    await Promise.all([open(), showDetails(own.directory, open)]);
  } else {
    draw();
  }
}

const COLUMNS = [
  { title: "Size", value: (row) => row.length, cell: (row) => (row.type === "FILE" ? bytes(row.length) : "–"), number: true },
  { title: "Changed", value: (row) => row.modificationTime, cell: (row) => time(row.modificationTime), tight: true },
  { title: "Owner", value: (row) => row.owner },
  { title: "Group", value: (row) => row.group },
  { title: "Permissions", value: (row) => rights(row) },
  { title: "Replication", value: (row) => row.replication, cell: (row) => row.ecPolicy ?? (row.type === "FILE" ? row.replication : "–"), number: true, minor: true },
];

function draw() {
  const own = listing;
  const { directory, entries, remaining, listed, error, isLoading } = own;
  const parts = namesOf(directory);
  show("path", element("a", { href: "#/" }, "Root"), parts.map((part, index) => [
    " / ", element("a", { href: link(join(...parts.slice(0, index + 1))), "aria-current": index === parts.length - 1 && "location" }, part),
  ]));
  message("bad", error && [`${directory} can't be listed. `, explained(error)], "files");
  const names = { title: "Name", value: (row) => row.pathSuffix, text: (row) => row.pathSuffix, cell: (row) => name(join(directory, row.pathSuffix), row), long: true };
  const button = (text, onclick) => element("button", { class: "button small", type: "button", onclick }, text);
  const otherwise = error ? "This directory can't be read." : "Loading …";
  show(
    "listing",
    table(`Files of ${directory}`, [names, ...COLUMNS], entries, {
      caption: false,
      key: (row) => row.pathSuffix,
      empty: listed ? "This directory is empty." : otherwise,
      more: remaining > 0 && (() => own.error || load(own)),
    }),
    remaining > 0 && element("p", {}, `${count(remaining)} more entries are not loaded, nor any deleted ones. `,
      button("Load more", () => load(own)), isLoading && element("span", { class: "muted aside", role: "status" }, "Loading …")),
    (listed || error) && element("p", { class: "muted note" }, listed && `Listed at ${time(listed)}. `, button("List again", open)),
  );
  showHistory(own, () => own === listing);
}

function name(path, row) {
  const look = element("button", { class: "button small", type: "button", "aria-label": `Details of ${row.pathSuffix}`, onclick: () => showDetails(path, open) }, "Details");
  const sign = element("span", { class: `kind ${row.type.toLowerCase()}`, "aria-hidden": "true" });
  const title = row.type === "DIRECTORY"
    ? element("a", { href: link(path) }, row.pathSuffix)
    : element("button", { class: "link", type: "button", onclick: () => showDetails(path, open) }, row.pathSuffix);
  return element("span", { class: "name" }, sign, title, row.type === "DIRECTORY" && look);
}

function on(id, event, work) {
  document.getElementById(id).addEventListener(event, async (sent) => {
    sent.preventDefault();
    message("bad", "", "change");
    try {
      await work(sent);
    } catch (error) {
      message("bad", explained(error), "change");
    }
  });
}

on("go", "submit", () => {
  const path = resolved("/", document.getElementById("where").value);
  if (path === listing.directory) open();
  else location.hash = link(path);
});
on("as", "submit", () => {
  setUser(document.getElementById("user").value.trim());
  return open();
});
// An emptied field shows the placeholder, which must not name a user who is no longer meant.
document.getElementById("user").addEventListener("input", ({ target }) => {
  if (target.value || !user()) return;
  setUser("");
  target.placeholder = "";
  open();
});
on("make", "submit", async () => {
  const field = document.getElementById("name");
  await change("PUT", resolved(listing.directory, field.value), "MKDIRS");
  field.value = "";
  await open();
});
on("upload", "change", ({ target }) => {
  const files = [...target.files].map((file) => ({ file }));
  target.value = "";
  return send(files);
});
on("files", "dragover", () => {});
on("files", "drop", ({ dataTransfer }) => send([...dataTransfer.items].filter((item) => item.kind === "file")
  .map((item) => ({ file: item.getAsFile(), isFolder: item.webkitGetAsEntry()?.isDirectory }))));

async function send(files) {
  const { directory } = listing;
  const overwrite = document.getElementById("replace").checked;
  await Promise.all(files.map(({ file, isFolder }) => enqueue(file, join(directory, file.name), { overwrite, isFolder })));
  if (directory === listing.directory) await open();
}

let lastState = null; // The NameNode's state at the last refresh of the head.

async function watch() {
  let state = "unknown";
  try {
    state = (await loadHead("Files")).NameNodeStatus?.State ?? "loading";
  } catch (error) {
    if (![401, 403].includes(error.status)) throw error;
    head("Files", location.host); // The beans are for administrators, but the files are not.
    learnNameNodes(true);
  }
  // A NameNode that has returned or has changed its state may now give another answer.
  if ((lastState && state !== lastState) || (listing.error instanceof Unanswered && !listing.listed)) open();
  lastState = state;
}

addEventListener("hashchange", () => {
  closeDetails();
  open();
});
document.getElementById("user").value = user();
open();
every(3000, watch);
