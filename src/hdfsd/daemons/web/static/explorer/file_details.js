// The dialog of one file or directory: preview, attributes, blocks, and changes.

import { carryOut, contentsOf, planDeletion } from "/static/explorer/deletion.js";
import { blocksOf, damageOf, downloadButton } from "/static/explorer/downloads.js";
import { explained } from "/static/failures.js";
import { earlierVersions } from "/static/explorer/file_history.js";
import { bytes, count, element, encoded, facts, message, permissions, show, table, time } from "/static/page.js";
import { join, nameOf, namesOf, parentOf, resolved } from "/static/explorer/paths.js";
import { change, content, gone, statusOf, stillThere } from "/static/webhdfs.js";

const PREVIEW = 32_768;

const dialog = document.getElementById("details");
let newest = null; // The view that the dialog shows or is about to show. Work of any other view leaves the dialog alone.

// Formats the type and permissions like ls -l: drwxr-xr-x.
export function rights({ type, permission }) {
  return `${{ DIRECTORY: "d", SYMLINK: "l" }[type] ?? "-"}${permissions(permission)}`;
}

export function closeDetails() {
  newest = null;
  dialog.close();
}

dialog.addEventListener("cancel", closeDetails);

// Opens the dialog for a path. `changed` is called when the listing may be out of date.
export async function showDetails(path, changed) {
  const view = { path, changed, fault: element("div", { class: "message bad", role: "alert", hidden: true }), isChanging: false };
  newest = view;
  message("bad", "", "change");
  try {
    view.status = await statusOf(path);
    if (!view.status) throw gone(path);
  } catch (error) {
    if (view === newest) closeDetails();
    fail(view, error);
    return;
  }
  if (view === newest) draw(view);
}

// Shows a failure in the view's dialog, or above the page if the reader has closed that.
function report(view, text) {
  if (view !== newest) {
    if (text) message("bad", text, "change");
    return;
  }
  show(view.fault, element("span", {}, text));
  view.fault.hidden = !text;
  view.fault.scrollIntoView({ block: "nearest" });
}

function fail(view, error) {
  report(view, explained(error));
  if (error.status === 404) view.changed();
}

// Returns an event handler that calls `work` with the fields of its form, and shows a failure.
function action(view, work) {
  return async (event) => {
    event.preventDefault();
    report(view, null);
    await work(event.target.elements).catch((error) => fail(view, error));
  };
}

// Like `action`, but only one such handler runs at a time, so that a double click makes one change.
function exclusive(view, work) {
  return action(view, async (fields) => {
    if (view.isChanging) return;
    view.isChanging = true;
    await work(fields).finally(() => { view.isChanging = false; });
  });
}

const button = (text, onclick, kind = "") => element("button", { class: `button ${kind}`, type: "button", onclick }, text);

function draw(view) {
  const { path, status } = view;
  const isFile = status.type === "FILE";
  dialog.replaceChildren(element("div", {},
    element("div", { class: "top" }, element("h2", { id: "details-title" }, path), button("Close", closeDetails)),
    view.fault,
    facts(["Type", { FILE: "file", DIRECTORY: "directory", SYMLINK: "symbolic link" }[status.type]],
      ["Size", isFile && `${bytes(status.length)} (${count(status.length)} bytes)`],
      ["Block size", isFile && bytes(status.blockSize)],
      ["Erasure coding", status.ecPolicy ?? false],
      ["Changed", time(status.modificationTime)], ["Read", isFile && time(status.accessTime)],
      ["Permissions", rights(status)], ["Owner", `${status.owner}:${status.group}`]),
    isFile ? contents(view) : summary(view),
    earlierVersions(path, status, { isWanted: () => view === newest, report: (text) => report(view, text) }),
    !namesOf(path).includes(".snapshot") && [element("h3", {}, "Change"), forms(view), deletion(view)]));
  if (!dialog.open) dialog.showModal();
}

function forms(view) {
  const { path, status, changed } = view;
  const field = (label, name, value, size, more = {}) => element("label", {}, label, element("input", { name, value, size, autocomplete: "off", spellcheck: "false", ...more }));
  // `work` makes the change. It returns the entry's new path if that differs.
  const form = (fields, submit, work) => element("form", { class: "above", onsubmit: exclusive(view, async (values) => {
    await stillThere(path, status);
    const next = await work(values) ?? path;
    await changed();
    if (view === newest) await showDetails(next, changed);
  }) }, fields, element("button", { class: "button" }, submit));
  return [
    form(field("Move or rename to", "target", path, 36, { required: true }), "Move", ({ target }) => move(path, target.value)),
    form(field("Permissions", "mode", status.permission, 5, { required: true, pattern: "[01]?[0-7]{1,3}", title: "octal, such as 644" }), "Set",
      ({ mode }) => change("PUT", path, "SETPERMISSION", { permission: mode.value })),
    form([field("Owner", "owner", status.owner, 10), field("Group", "group", status.group, 10)], "Set",
      ({ owner, group }) => change("PUT", path, "SETOWNER", { owner: owner.value, group: group.value })),
    status.type === "FILE" && !status.ecPolicy && form(field("Replication", "copies", status.replication, 4, { required: true, type: "number", min: 1, max: 512 }), "Set",
      ({ copies }) => change("PUT", path, "SETREPLICATION", { replication: copies.value })),
  ];
}

// Moves a path like `mv` in its own directory, but never replaces anything. Returns the new path.
async function move(path, text) {
  let target = resolved(parentOf(path), text);
  if (target !== path && (text.endsWith("/") || (await statusOf(target))?.type === "DIRECTORY")) target = join(target, nameOf(path));
  if (target === path) throw new Error(`It is at ${path} already`);
  // With an option, RENAME takes the target literally, and gives the reason for a failure.
  await change("PUT", path, "RENAME", { destination: target, renameoptions: "NONE" });
  return target;
}

function deletion(view) {
  const { path, status } = view;
  const place = element("div", {});
  const offer = () => place.replaceChildren(button("Delete …", prepare(false)));
  const prepare = (skipsTrash) => exclusive(view, async () => {
    place.replaceChildren(element("p", { class: "muted", role: "status" }, "Counting …"));
    ask(await planDeletion(path, status, skipsTrash).finally(offer));
  });
  const ask = (plan) => {
    const cancel = button("Cancel", offer);
    place.replaceChildren(element("div", { class: "question", role: "group", "aria-label": "Question" },
      element("p", { class: "text" }, plan.question),
      element("div", { class: "above" }, button(plan.trash ? "Move to the trash" : "Delete for good", confirm(plan), "danger"),
        Boolean(plan.trash) && button("Skip the trash …", prepare(true)), cancel)));
    cancel.focus();
  };
  // The second click of a double click confirms nothing, because the reader can't have read the question.
  const confirm = (plan) => (event) => event.detail < 2 && exclusive(view, async () => {
    const { changed, kept } = await carryOut(plan);
    if (changed) {
      ask(changed);
      report(view, `Nothing was deleted, because ${path} has changed since the question. Please answer the new one.`);
      return;
    }
    if (view === newest) closeDetails();
    message("good", kept
      ? [`${path} was moved to the trash: `, element("a", { href: `#${encoded(kept)}` }, kept)]
      : `${path} was deleted.`, "change");
    await view.changed();
  })(event);
  offer();
  return place;
}

function contents(view) {
  const { path, status } = view;
  const preview = element("div", {});
  const blocks = element("div", {});
  const look = (title, offset) => action(view, async () => {
    const found = await content(path, offset, Math.min(PREVIEW, status.length));
    // The part may begin and end within a character of UTF-8.
    const begin = offset > 0 ? Math.max(0, found.findIndex((byte) => (byte & 0xc0) !== 0x80)) : 0;
    const text = new TextDecoder().decode(found.subarray(begin), { stream: true });
    show(preview, element("pre", { tabindex: 0, "aria-label": title }, text));
  });
  return [
    element("div", { class: "above actions" },
      downloadButton(path, status, { kind: "button main", report: (text) => report(view, text) }),
      status.length > 0 && [
        button("Show the beginning", look("Beginning", 0)),
        button("Show the end", look("End", Math.max(0, status.length - PREVIEW))),
        button("Where are its blocks?", action(view, async () => show(blocks, blockTable(await blocksOf(path), status.ecPolicyObj)))),
      ]),
    preview,
    blocks,
  ];
}

function summary(view) {
  const place = element("div", {});
  const sum = action(view, async () => {
    const { files, directories, length, summary: found } = await contentsOf(view.path);
    show(place, facts(["Files", count(files)], ["Subdirectories", count(directories)], ["Size", bytes(length)],
      ["Only in snapshots", found.snapshotLength > 0 && bytes(found.snapshotLength)], ["With all replicas", bytes(found.spaceConsumed)],
      ["Name quota", found.quota >= 0 && count(found.quota)], ["Space quota", found.spaceQuota >= 0 && bytes(found.spaceQuota)]));
  });
  return [element("p", {}, button("How much is in it?", sum)), place];
}

function blockTable(rows, policy) {
  const holders = (row) => [damageOf(row, policy), row.locations.map((node) => `${node.hostName}:${node.xferPort}`).join(", ")].filter(Boolean).join(": ");
  return table(policy ? "Block groups" : "Blocks", [
    { title: policy ? "Block group" : "Block", value: (row) => `blk_${row.block.blockId}_${row.block.generationStamp}` },
    { title: "From byte", value: (row) => row.startOffset, number: true },
    { title: "Size", value: (row) => row.block.numBytes, cell: (row) => bytes(row.block.numBytes), number: true },
    { title: "DataNodes", value: holders, long: true },
  ], rows);
}
