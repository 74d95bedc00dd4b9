// What snapshots keep of a path: its earlier versions, a directory's deleted entries, and the commands that restore them.

import { downloadButton } from "/static/explorer/downloads.js";
import { explained } from "/static/failures.js";
import { bytes, count, element, encoded, permissions, show, table, time } from "/static/page.js";
import { join, namesOf, parentOf } from "/static/explorer/paths.js";
import { read, statusOf } from "/static/webhdfs.js";

const DELETED_MAX = 5000;

// Returns the status of a path, or null if it is missing or hidden from the user.
function visibleStatus(path) {
  return statusOf(path).catch((error) => {
    if (error.exception === "AccessControlException") return null;
    throw error;
  });
}

async function* entriesOf(directory) {
  for (let parameters = {}; ;) {
    const found = (await read(directory, "LISTSTATUS_BATCH", parameters)).DirectoryListing;
    const entries = found.partialListing.FileStatuses.FileStatus;
    yield* entries;
    if (found.remainingEntries === 0) return;
    parameters = { startAfter: entries.at(-1).pathSuffix };
  }
}

// Hadoop may only mark a snapshot as deleted, and appends its id to its name then. An image keeps that name.
const isDeleted = ({ deletionStatus, dirStatus, snapshotID }) => deletionStatus === "DELETED" || dirStatus.pathSuffix.endsWith(`#${snapshotID}`);

// Returns the snapshots above a path, the newest first, each with its `root` and the `path` that leads into it.
// Only their ids give their order, because a rename changes a snapshot's time.
async function snapshotsOf(path) {
  const names = namesOf(path);
  for (let depth = 0; depth <= names.length && !names.includes(".snapshot"); depth += 1) {
    const root = join(...names.slice(0, depth));
    const status = await visibleStatus(root);
    if (!status) break;
    const listed = status.snapshotEnabled ? (await read(root, "GETSNAPSHOTLIST")).SnapshotList : [];
    const found = listed.filter((one) => !isDeleted(one)).sort((one, other) => other.snapshotID - one.snapshotID);
    if (found.length === 0) continue;
    return found.map(({ snapshotID: id, dirStatus: { pathSuffix: name, modificationTime: taken } }) => (
      { id, name, taken, root, path: join(root, ".snapshot", name, ...names.slice(depth)) }));
  }
  return [];
}

// Returns the differences in a directory between a snapshot and a newer one or the present, or null if they are unknown.
function differences(directory, older, newer = null) {
  return read(directory, "GETSNAPSHOTDIFF", { oldsnapshotname: older.name, snapshotname: newer?.name ?? "" })
    .then((found) => found.SnapshotDiffReport.diffList, () => null);
}

// Quotes a word for a shell. Control characters would not survive copying and pasting, so they are escaped.
function quoted(word) {
  if (/^[\w@%+=,./-]+$/.test(word)) return word;
  const escape = (sign) => `'$'${[...new TextEncoder().encode(sign)].map((byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join("")}''`;
  return `'${word.replaceAll("'", "'\\''").replace(/[\p{Cc}\p{Cf}]/gu, escape)}'`;
}

// Returns the columns of both tables. A row has a `snapshot`, the `source` in it with its `status`, the `path`
// that it had, and the `option` that its restore needs. `report` shows the failure of a download.
function columns(report) {
  return [
    { title: "Snapshot", value: (row) => row.snapshot.name },
    { title: "Taken or renamed", value: (row) => row.snapshot.id, cell: (row) => time(row.snapshot.taken), tight: true },
    { title: "Size", value: (row) => row.status.length, cell: (row) => (row.status.type === "FILE" ? bytes(row.status.length) : "–"), number: true },
    { title: "Content", cell: (row) => (row.status.type === "FILE"
      ? downloadButton(row.source, row.status, { report })
      : element("a", { href: `#${encoded(row.source)}` }, "Browse")) },
    { title: "Command that restores it", long: true, cell: (row) => element("code", { class: "command" },
      `hdfsd snapshots restore ${quoted(row.path)} --at=${quoted(row.snapshot.name)} ${row.option}`.trimEnd()) },
  ];
}

// Leaves out the times that change by themselves, as `hdfsd snapshots versions` does.
function stateOf({ type, fileId, length, modificationTime, replication, permission, owner, group, aclBit }) {
  return JSON.stringify([fileId, type === "FILE" && [length, modificationTime, replication], permission, owner, group, aclBit]);
}

// Lists the versions that differ from the next newer one. The newest of all is `present`, if the path exists.
async function versionsOf(path, present, { isWanted, report }) {
  const rows = [];
  const snapshots = await snapshotsOf(path);
  let later = present && { snapshot: null, status: present };
  for (const snapshot of snapshots) {
    if (!isWanted()) return null;
    const status = await visibleStatus(snapshot.path);
    const isDirectory = status?.type === "DIRECTORY";
    const looksLike = (other) => Boolean(status && other) && stateOf(status) === stateOf(other);
    // Only a directory that still exists can be compared.
    const isSame = isDirectory
      ? looksLike(later?.status) && present?.fileId === status.fileId && (await differences(path, snapshot, later.snapshot))?.length === 0
      : looksLike(later?.status) || looksLike(present);
    const replacing = isDirectory ? "--exact" : "--overwrite";
    later = status && { snapshot, status, path, source: snapshot.path, option: present ? replacing : "" };
    if (status && !isSame) rows.push(later);
  }
  const [name, taken, ...others] = columns(report);
  const rights = { title: "Permissions", value: (row) => permissions(row.status.permission), minor: true };
  return snapshots.length > 0 && [
    element("h3", {}, "Earlier versions"),
    table(`Earlier versions of ${path}`, [name, taken, rights, ...others], rows, { caption: false, filter: false, empty: "No snapshot has another version." }),
    rows.some((row) => row.option === "--exact") && element("p", { class: "muted note" }, "With --exact, the command also moves newer entries aside, and says where."),
  ];
}

// Returns a function that tells where a path of a snapshot has been moved since, if it has.
async function movesSince(snapshot, directory) {
  // A user who may not read all below the root may still compare this directory.
  for (const top of new Set([snapshot.root, directory])) {
    const found = await differences(top, snapshot);
    if (!found) continue;
    const fates = new Map(found.filter(({ type }) => type === "RENAME" || type === "DELETE")
      .map(({ sourcePath, targetPath }) => [join(top, sourcePath), targetPath === undefined ? null : join(top, targetPath)]));
    return (path) => {
      let moved = path; // The path itself, or the nearest directory above it that has left its place.
      while (moved !== "/" && !fates.has(moved)) moved = parentOf(moved);
      const target = fates.get(moved);
      return target && !namesOf(target).includes(".Trash") ? join(target, path.slice(moved.length)) : null;
    };
  }
  return () => null;
}

// Returns the entries that snapshots have in a directory and `entries` lacks. A row has `now` if it was only moved.
async function lostIn(directory, entries, isWanted) {
  const known = new Set(entries.map((entry) => entry.pathSuffix));
  const byId = new Map(entries.map((entry) => [entry.fileId, join(directory, entry.pathSuffix)]));
  const rows = [];
  let later = null;
  for (const snapshot of await snapshotsOf(directory)) {
    if (!isWanted() || rows.length === DELETED_MAX) break;
    const status = await visibleStatus(snapshot.path);
    // A directory's time changes with its names, so most snapshots need no listing.
    const isSame = later && status?.fileId === later.fileId && status.modificationTime === later.modificationTime;
    later = status;
    let moves = null;
    for await (const entry of status?.type === "DIRECTORY" && !isSame ? entriesOf(snapshot.path) : []) {
      if (!isWanted() || rows.length === DELETED_MAX) break;
      const name = entry.pathSuffix;
      if (known.has(name)) continue;
      known.add(name);
      const path = join(directory, name);
      const now = byId.get(entry.fileId) ?? (moves ??= await movesSince(snapshot, directory))(path);
      rows.push({ name, now, snapshot, status: entry, path, source: join(snapshot.path, name), option: "" });
    }
  }
  return rows;
}

function lostTables(directory, rows) {
  const [moved, deleted] = [rows.filter((row) => row.now), rows.filter((row) => !row.now)];
  const name = { title: "Name", value: (row) => row.name, long: true, cell: (row) => element("span", { class: "name" },
    element("span", { class: `kind ${row.status.type.toLowerCase()}`, "aria-hidden": "true" }), element("a", { href: `#${encoded(row.path)}` }, row.name)) };
  const now = { title: "Now at", value: (row) => row.now, long: true, cell: (row) => element("a", { href: `#${encoded(row.now)}` }, row.now) };
  const part = (title, shown, found) => found.length > 0 && [
    element("h3", {}, title), table(`${title} of ${directory}`, shown, found, { caption: false, key: (row) => row.name }),
  ];
  return [
    part("Deleted entries", [name, ...columns()], deleted),
    part("Renamed entries", [name, now], moved),
    rows.length === DELETED_MAX && element("p", { class: "muted" }, `Only the first ${count(DELETED_MAX)} are shown.`),
  ];
}

const failure = (error) => element("p", { class: "muted" }, "The snapshots can't be read. ", explained(error));

// Returns an element that fills itself with the earlier versions of an existing path, while `view.isWanted()` holds.
export function earlierVersions(path, present, view) {
  const place = element("div", {});
  versionsOf(path, present, view).catch(failure).then((content) => show(place, content));
  return place;
}

// Shows below a listing what its directory has lost, while `isWanted()` holds. A missing path also gets its
// versions there. Until all entries of a listing are loaded, a deleted entry can't be told from one that follows.
export async function showHistory({ directory, entries, remaining, listed, error }, isWanted) {
  show("history");
  if (remaining > 0 || (error ? error.status !== 404 : !listed)) return;
  const content = await Promise.all([
    error && versionsOf(directory, null, { isWanted }).catch(failure),
    lostIn(directory, entries, isWanted).then((rows) => lostTables(directory, rows), failure),
  ]);
  if (isWanted()) show("history", content);
}
