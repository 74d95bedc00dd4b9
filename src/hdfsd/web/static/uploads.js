// Uploads of the file browser, one after the other, each with its progress.

import { bytes, element, percent } from "/static/page.js";
import { upload } from "/static/webhdfs.js";

// Uploads the files to the paths that `target` returns. Resolves when all are done; errors are shown beside each file.
export async function uploadAll(files, target, overwrite) {
  const rows = files.map((file) => row(file));
  document.getElementById("uploads").replaceChildren(...rows.map((each) => each.place));
  for (const [index, file] of files.entries()) {
    const { place, bar, text, cancel } = rows[index];
    try {
      cancel.signal.throwIfAborted();
      await upload(target(file), file, overwrite, (sent) => {
        bar.value = file.size ? sent / file.size : 1;
        text.textContent = `${percent(sent, file.size)} of ${bytes(file.size)}`;
      }, cancel.signal);
      bar.value = 1;
      text.textContent = "uploaded";
      setTimeout(() => place.remove(), 5000);
    } catch (error) {
      place.classList.add("failed");
      text.textContent = `not uploaded: ${error.name === "AbortError" ? "cancelled" : error.message}`;
    }
  }
}

function row(file) {
  const cancel = new AbortController();
  const bar = element("progress", { max: 1, value: 0, "aria-label": `Upload of ${file.name}` });
  const text = element("span", { role: "status" }, "waiting");
  const place = element("div", { class: "upload" }, element("span", { class: "file" }, file.name), bar, text,
    element("button", { class: "button small", type: "button", "aria-label": `Cancel the upload of ${file.name}`, onclick: () => {
      cancel.abort();
      if (place.classList.contains("failed")) place.remove();
    } }, "✕"));
  return { place, bar, text, cancel };
}
