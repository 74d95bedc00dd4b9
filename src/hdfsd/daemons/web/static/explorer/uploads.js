// The queue of the file browser's uploads. They run one after the other, each with its progress.

import { explained } from "/static/failures.js";
import { bytes, element, percent, show } from "/static/page.js";
import { statusOf, upload, user } from "/static/webhdfs.js";

const DONE_SHOWN_MS = 5000;

const unfinished = new Set(); // The rows of the running and waiting uploads.
const failed = new Map(); // The rows of failed uploads, by path. Another attempt replaces such a row.
let last = Promise.resolve(); // The end of the newest upload.

// Queues an upload with the present user's rights, and resolves at its end. An error is shown beside the file.
export function enqueue(file, path, { overwrite, isFolder }) {
  const row = rowOf(file);
  const as = user();
  failed.get(path)?.place.remove();
  failed.delete(path);
  document.getElementById("uploads").append(row.place);
  unfinished.add(row);
  const fail = (error) => {
    if (!unfinished.delete(row)) return;
    failed.set(path, row);
    row.place.classList.add("failed");
    show(row.text, "not uploaded: ", error.name === "AbortError" ? "cancelled" : explained(error));
  };
  if (isFolder) fail(new Error("This is a folder. Drop the files in it, or copy it with hdfsd dfs -put"));
  row.cancel.signal.addEventListener("abort", (event) => row.hasBegun || fail(event.target.reason));
  last = last.then(() => unfinished.has(row) && send(file, path, row, { overwrite, as })).catch(fail);
  return last;
}

async function send(file, path, row, { overwrite, as }) {
  row.hasBegun = true;
  // The browser would report both of these faults as a broken connection.
  await file.slice(0, 1).arrayBuffer().catch(() => {
    throw new Error("The browser can't read it: it is a folder, or it has changed since it was chosen");
  });
  const existing = await statusOf(path, { as });
  if (existing?.type === "DIRECTORY") throw new Error(`${path} is a directory`);
  if (existing && !overwrite) throw new Error(`${path} exists. Tick "replace files that exist" to replace it`);
  const progress = (sent) => {
    row.bar.value = file.size ? sent / file.size : 1;
    show(row.text, `${percent(sent, file.size)} of ${bytes(file.size)}`);
  };
  await upload(path, file, { overwrite, as, progress, cancel: row.cancel.signal });
  unfinished.delete(row);
  row.bar.value = 1;
  show(row.text, "uploaded");
  setTimeout(() => row.place.remove(), DONE_SHOWN_MS);
}

function rowOf(file) {
  const row = {
    cancel: new AbortController(),
    bar: element("progress", { max: 1, value: 0, "aria-label": `Upload of ${file.name}` }),
    text: element("span", { role: "status" }, "waiting"),
  };
  const dismiss = () => (unfinished.has(row) ? row.cancel.abort() : row.place.remove());
  row.place = element("div", { class: "upload" }, element("span", { class: "file" }, file.name), row.bar, row.text,
    element("button", { class: "button small", type: "button", "aria-label": `Cancel the upload of ${file.name}`, onclick: dismiss }, "✕"));
  return row;
}

// Leaving the page ends its uploads, so the browser asks first.
addEventListener("beforeunload", (event) => {
  if (unfinished.size > 0) event.preventDefault();
});
