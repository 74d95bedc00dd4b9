// What the pages of all daemons share: creating elements, the layout's parts, and formats.
// Texts from users only ever become text nodes and attributes, never HTML.

const SVG = "http://www.w3.org/2000/svg";
const HANDLERS = ["onclick", "oninput", "onchange", "onsubmit"];
const MANY_ROWS = 100;

// ---- Elements

// Creates an element with attributes; `on…` sets a handler, and false or null leaves an attribute out.
export function element(name, attributes = {}, ...content) {
  return build(document.createElement(name), attributes, content);
}

export function svg(name, attributes = {}, ...content) {
  return build(document.createElementNS(SVG, name), attributes, content);
}

function build(made, attributes, content) {
  for (const [key, value] of Object.entries(attributes)) {
    if (key.startsWith("on")) made[key] = value;
    else if (value !== false && value !== null && value !== undefined) {
      made.setAttribute(key, value === true ? "" : value);
    }
  }
  made.append(...content.flat(Infinity).filter((part) => part !== null && part !== undefined && part !== false));
  return made;
}

// Puts content into the element with this id. Unchanged nodes are kept, so that a refresh
// changes neither the focus nor a selection nor the position of a scrolled table.
export function show(id, ...content) {
  const place = typeof id === "string" ? document.getElementById(id) : id;
  const wanted = place.cloneNode(false);
  build(wanted, {}, content);
  patchChildren(place, wanted);
}

function patch(before, after) {
  if (before.nodeName !== after.nodeName || before.dataset?.key !== after.dataset?.key) {
    before.replaceWith(after);
    return;
  }
  if (before.nodeType === Node.TEXT_NODE) {
    if (before.data !== after.data) before.data = after.data;
    return;
  }
  for (const { name } of [...before.attributes]) {
    // The reader decides whether a folded element is open.
    if (!after.hasAttribute(name) && name !== "open") before.removeAttribute(name);
  }
  for (const { name, value } of after.attributes) {
    if (before.getAttribute(name) !== value) before.setAttribute(name, value);
  }
  for (const name of HANDLERS) before[name] = after[name];
  patchChildren(before, after);
}

function patchChildren(before, after) {
  const wanted = [...after.childNodes];
  while (before.childNodes.length > wanted.length) before.lastChild.remove();
  wanted.forEach((child, index) => {
    if (index < before.childNodes.length) patch(before.childNodes[index], child);
    else before.append(child);
  });
}

// ---- Parts of the layout

// Builds a state badge. `kind` is good, warn, bad or idle; the word says the same as the colour.
export function state(kind, word) {
  return element("span", { class: `state ${kind}` }, word);
}

// Lists pairs of a name and a value. Pairs without a value are left out.
export function facts(...rows) {
  const shown = rows.filter(([, value]) => ![null, undefined, false, ""].includes(value));
  return element("dl", {}, shown.map(([name, value]) => [element("dt", {}, name), element("dd", {}, value)]));
}

// Draws a bar with `used` and perhaps `other` of a total, and a text beside it.
export function meter(used, total, text, { other = 0, limit = 0.9 } = {}) {
  const share = (value) => (total > 0 ? Math.min(100, Math.max(0, (100 * value) / total)) : 0);
  const kind = total > 0 && (used + other) / total >= limit ? "full" : "used";
  const bar = svg(
    "svg",
    { viewBox: "0 0 100 1", preserveAspectRatio: "none", "aria-hidden": "true" },
    svg("rect", { class: kind, width: share(used), height: 1 }),
    svg("rect", { class: "other", x: share(used), width: Math.min(share(other), 100 - share(used)), height: 1 }),
  );
  return element("span", { class: "meter" }, bar, element("span", {}, text));
}

const views = new Map(); // How the reader has sorted, filtered and extended each table.

// Builds a table that can be sorted, and filtered when it is long. On a phone, each row becomes a card
// whose heading is the first column.
//   name     what the table contains; also its name for screen readers
//   columns  [{title, value: row => text or number, cell: row => content, number: bool, long: bool, tight: bool, minor: bool}]
//            `long` texts get a wide column, `tight` ones are never broken, and a phone omits `minor` ones.
//            The filter searches what the columns with a `value` show, or their `text: row => text` if they have one.
//   empty    the sentence that replaces a table without rows
//   more     a function that loads further rows and builds the table again; it is called while a filter is set
export function table(name, columns, rows, { empty = "There are none.", key = null, caption = true, filter = true, more = null } = {}) {
  const view = views.get(name) ?? { column: -1, down: false, filter: "", limit: MANY_ROWS, texts: new WeakMap() };
  views.set(name, view);
  if (rows.length === 0) return element("p", { class: "muted" }, empty);
  const place = element("div", { "data-key": name });
  const change = (changes) => {
    Object.assign(view, changes);
    // The page may have replaced the rows since: the handlers of the newest call are in use.
    const shown = document.querySelector(`[data-key="${CSS.escape(name)}"]`) ?? place;
    patchChildren(shown, build(element("div"), {}, contents()));
  };
  const contents = () => {
    const found = sorted(filtered(rows, columns, view), columns[view.column], view.down);
    // Once the reader has used the field, it stays, however few rows are left.
    view.hasField ||= view.filter !== "";
    const many = view.hasField || (filter && (rows.length > 10 || Boolean(more)));
    if (more && view.filter.trim()) more();
    return [
      many && element(
        "div",
        { class: "above" },
        element("label", {}, "Filter", element("input", {
          type: "search", value: view.filter, "aria-label": `Filter ${name}`,
          oninput: (event) => change({ filter: event.target.value }),
        })),
        element("span", { class: "muted", role: "status" }, `${count(found.length)} of ${count(rows.length)}${more ? " loaded" : ""}`),
      ),
      element(
        "div",
        { class: "scroll", tabindex: 0, role: "region", "aria-label": name },
        element(
          "table",
          { class: columns.length > 2 && "cards" },
          element("caption", { class: caption ? false : "unseen" }, name),
          element("thead", {}, element("tr", {}, columns.map((column, index) => heading(column, index, view, change)))),
          element("tbody", {}, found.slice(0, view.limit).map((row) => element(
            "tr", { "data-key": key ? key(row) : null }, columns.map((column) => cell(column, row)),
          ))),
        ),
      ),
      found.length > view.limit && element(
        "p", {}, element("button", { class: "button", type: "button", onclick: () => change({ limit: view.limit * 4 }) },
          `Show more than ${count(view.limit)}`),
      ),
    ];
  };
  return build(place, {}, contents());
}

function heading(column, index, view, change) {
  const sorts = view.column === index;
  const sign = sorts ? (view.down ? " ↓" : " ↑") : "";
  const attributes = { scope: "col", class: column.number ? "number" : false, "aria-sort": sorts && (view.down ? "descending" : "ascending") };
  if (!column.value) return element("th", attributes, column.title);
  const sort = () => change({ column: index, down: sorts ? !view.down : Boolean(column.number) });
  return element("th", attributes, element("button", { type: "button", onclick: sort }, column.title + sign));
}

function cell(column, row) {
  const content = column.cell ? column.cell(row) : String(column.value(row));
  const kind = [column.number && "number", column.long && "long", column.tight && "tight", (column.minor || content === "–") && "minor"].filter(Boolean).join(" ");
  return element("td", { class: kind || false, "data-title": column.title || false }, content !== "" && content);
}

function filtered(rows, columns, { filter, texts }) {
  const wanted = filter.trim().toLowerCase();
  if (!wanted) return rows;
  const searched = columns.filter((column) => column.value).map((column) => column.text ?? column.cell ?? column.value);
  const plain = (content) => (typeof content === "object" ? element("td", {}, content).textContent : content);
  return rows.filter((row) => {
    if (!texts.has(row)) texts.set(row, searched.map((content) => plain(content(row))).join("\n").toLowerCase());
    return texts.get(row).includes(wanted);
  });
}

function sorted(rows, column, down) {
  if (!column) return rows;
  const order = (a, b) => {
    const [one, other] = [column.value(a), column.value(b)];
    return typeof one === "number" && typeof other === "number" ? one - other : String(one).localeCompare(String(other));
  };
  return [...rows].sort((a, b) => (down ? order(b, a) : order(a, b)));
}

const closed = new Map(); // The messages that the reader has closed, by key; a refresh does not reopen them.

// Shows text or elements as a message above the page, in place of any message with the same key.
// An empty text removes the message; the next message is then shown even if the reader closed this one.
export function message(kind, text, key) {
  const place = document.getElementById("messages");
  const former = [...place.children].find((child) => child.dataset.about === key);
  if (!text) {
    closed.delete(key);
    former?.remove();
    return;
  }
  const content = element("span", {}, text);
  const words = content.textContent;
  if (words === closed.get(key)) return;
  if (words === former?.firstChild.textContent) {
    patch(former.firstChild, content); // Its links may have changed.
    return;
  }
  const close = () => {
    closed.set(key, words);
    made.remove();
  };
  const made = element("div", { class: `message ${kind}`, role: kind === "bad" ? "alert" : "status", "data-about": key },
    content, element("button", { class: "button", type: "button", onclick: close }, "Close"));
  if (former) former.replaceWith(made);
  else place.append(made);
}

// ---- Paths, numbers and times

// Encodes a path for an address, so that every character of a name is safe there.
export function encoded(path) {
  return path.split("/").map(encodeURIComponent).join("/");
}

// Formats octal digits as rwxr-xr-x, with t for the sticky bit.
export function permissions(octal) {
  const mode = parseInt(octal, 8);
  const letters = [..."rwxrwxrwx"].map((letter, index) => (mode & (256 >> index) ? letter : "-"));
  if (mode & 512) letters[8] = letters[8] === "x" ? "t" : "T";
  return letters.join("");
}

const UNITS = ["B", "KB", "MB", "GB", "TB", "PB", "EB"];

// Formats a size as Hadoop's pages do: 1 KB is 1024 bytes.
export function bytes(value) {
  let [left, unit] = [Number(value), 0];
  while (Math.abs(left) >= 1024 && unit < UNITS.length - 1) [left, unit] = [left / 1024, unit + 1];
  return `${unit === 0 || Number.isInteger(left) ? left : left.toFixed(2)} ${UNITS[unit]}`;
}

export function count(value) {
  return Number(value).toLocaleString("en");
}

// Formats a number with its noun: "1 block", "2 blocks".
export function plural(number, noun, nouns = `${noun}s`) {
  return `${count(number)} ${number === 1 ? noun : nouns}`;
}

export function percent(part, whole) {
  return whole > 0 ? `${((100 * part) / whole).toFixed(part === 0 || part === whole ? 0 : 1)} %` : "–";
}

export function duration(milliseconds) {
  const value = Math.round(milliseconds);
  if (value < 1000) return `${value} ms`;
  if (value < 60_000) return `${(value / 1000).toFixed(value < 10_000 ? 2 : 1)} s`;
  const minutes = Math.floor(value / 60_000);
  if (minutes < 60) return `${minutes} min ${Math.floor((value % 60_000) / 1000)} s`;
  const hours = Math.floor(minutes / 60);
  return hours < 48 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} days ${hours % 24} h`;
}

// Formats an age in whole units: "12 s ago".
export function ago(milliseconds) {
  const seconds = Math.round(milliseconds / 1000);
  if (seconds < 1) return "now";
  const [size, unit] = [[86400, "days"], [3600, "h"], [60, "min"]].find(([least]) => seconds >= 2 * least) ?? [1, "s"];
  return `${Math.floor(seconds / size)} ${unit} ago`;
}

// Formats milliseconds since 1970 as local date and time: 2026-03-01 14:05:09.
export function time(milliseconds) {
  if (!(milliseconds > 0)) return "–";
  const local = new Date(milliseconds - new Date(milliseconds).getTimezoneOffset() * 60_000);
  return local.toISOString().slice(0, 19).replace("T", " ");
}

// ---- What every page does

document.querySelector(".skip")?.addEventListener("click", (event) => {
  event.preventDefault(); // The address must keep its part after #, which names what is shown.
  document.querySelector("main").focus();
});
document.addEventListener("click", (event) => {
  for (const menu of document.querySelectorAll("nav details[open]")) {
    if (!menu.contains(event.target) || event.target.closest("a")) menu.open = false;
  }
});
document.addEventListener("keydown", (event) => {
  if (event.key !== "Escape") return;
  for (const menu of document.querySelectorAll("nav details[open]")) {
    menu.open = false;
    menu.querySelector("summary").focus();
  }
});
