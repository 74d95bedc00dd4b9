// What the pages of all daemons share: reading JSON, creating elements, and the layout's parts.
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
//            `long` texts get a wide column, `tight` ones are never broken, and a phone omits `minor` ones
//   empty    the sentence that replaces a table without rows
export function table(name, columns, rows, { empty = "There are none.", key = null, caption = true, filter = true } = {}) {
  const view = views.get(name) ?? { column: -1, down: false, filter: "", limit: MANY_ROWS };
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
    const found = sorted(filtered(rows, columns, view.filter), columns[view.column], view.down);
    const many = filter && rows.length > 10;
    return [
      many && element(
        "div",
        { class: "above" },
        element("label", {}, "Filter", element("input", {
          type: "search", value: view.filter, "aria-label": `Filter ${name}`,
          oninput: (event) => change({ filter: event.target.value }),
        })),
        element("span", { class: "muted", role: "status" }, `${count(found.length)} of ${count(rows.length)}`),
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

function filtered(rows, columns, text) {
  const wanted = text.trim().toLowerCase();
  if (!wanted) return rows;
  const texts = columns.filter((column) => column.value);
  return rows.filter((row) => texts.some((column) => String(column.value(row)).toLowerCase().includes(wanted)));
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
  if (words === closed.get(key) || words === former?.firstChild.textContent) return;
  const close = () => {
    closed.set(key, words);
    made.remove();
  };
  const made = element("div", { class: `message ${kind}`, role: kind === "bad" ? "alert" : "status", "data-about": key },
    content, element("button", { class: "button", type: "button", onclick: close }, "Close"));
  if (former) former.replaceWith(made);
  else place.append(made);
}

// Fills the head of the page: which daemon this is, its address and its state.
export function head(daemon, address, ...states) {
  document.title = `${daemon} ${address}`;
  show("daemon", daemon);
  show("address", address);
  show("state", ...states);
}

// ---- Data

export class Refused extends Error {
  constructor(status, text, remote = null) {
    super(text);
    this.status = status;
    this.remote = remote; // Hadoop's RemoteException, if there is one
  }
}

// Fetches the JSON at an address. Throws Refused with the server's reason.
export async function json(url, options = {}) {
  const reply = await fetch(url, { cache: "no-store", ...options });
  const text = await reply.text();
  if (!reply.ok) throw refusal(reply, text);
  return text ? JSON.parse(text) : {};
}

export function refusal(reply, text) {
  try {
    const remote = JSON.parse(text).RemoteException;
    return new Refused(reply.status, remote.message ?? remote.exception, remote);
  } catch {
    return new Refused(reply.status, text.startsWith("<") || !text ? `${reply.status} ${reply.statusText}` : text.slice(0, 2000));
  }
}

// Fetches beans from /jmx, keyed by the last part of their names. `pattern` selects beans, or one
// attribute as BEAN::ATTRIBUTE. Without a pattern, all beans are fetched.
export async function beans(pattern = "") {
  const query = new URLSearchParams(pattern.includes("::") ? { get: pattern } : { qry: pattern || "*:*" });
  const found = (await json(`/jmx?${query}`)).beans ?? [];
  return Object.fromEntries(found.map((bean) => [bean.name.replace(/^.*name=/, ""), bean]));
}

// Parses an attribute that holds JSON in a string, as many attributes of Hadoop's beans do.
export function inner(text, otherwise = {}) {
  return text ? JSON.parse(text) : otherwise;
}

let elsewhere = () => []; // The function that makes links for a page whose daemon no longer answers.

// Registers a function that links to other addresses with the same page, for when this daemon no longer answers.
export function alsoAt(links) {
  elsewhere = links;
}

// Calls `load` periodically while the page is visible, and shows a message when that fails.
// Returns a function that stops the calls.
export function every(milliseconds, load) {
  let timer = null;
  let ended = false;
  const run = async () => {
    clearTimeout(timer);
    if (!document.hidden) {
      try {
        await load();
        if (!ended) message("bad", "", "refresh");
      } catch (error) {
        if (!ended) message("bad", [`The page can't be refreshed: ${error.message.replace(/\.?\s*$/, "")}. It will try again. `, elsewhere()], "refresh");
      }
    }
    if (!ended) timer = setTimeout(run, milliseconds);
  };
  document.addEventListener("visibilitychange", run);
  run();
  return () => {
    ended = true;
    clearTimeout(timer);
    document.removeEventListener("visibilitychange", run);
  };
}

// Returns a function that starts `load` unless its previous call is still running.
export function oneAtATime(load) {
  let running = null;
  return (...values) => {
    running ??= load(...values).finally(() => { running = null; });
  };
}

// Shows the part of the page that the address names (#tab-…) and keeps it up to date.
// `parts` has the function that loads and shows each part, by name; the first part is the default.
export function tabs(parts, milliseconds = 5000) {
  let end = () => {};
  const change = () => {
    const wanted = location.hash.slice(1);
    const name = wanted in parts ? wanted : Object.keys(parts)[0];
    for (const part of document.querySelectorAll("[data-tab]")) part.hidden = part.dataset.tab !== name;
    for (const link of document.querySelectorAll("nav a")) {
      if (link.hash === `#${name}`) link.setAttribute("aria-current", "page");
      else if (link.hash) link.removeAttribute("aria-current");
    }
    end();
    end = every(milliseconds, parts[name]);
  };
  addEventListener("hashchange", change);
  change();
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
export function plural(number, noun) {
  return `${count(number)} ${noun}${number === 1 ? "" : "s"}`;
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
