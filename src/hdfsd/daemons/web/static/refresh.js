// Keeps a page up to date, and owns its head, which says so when the data are old.

import { explained } from "/static/failures.js";
import { ago, element, message, show, state, time } from "/static/page.js";

const OLD_MS = 30_000; // The age from which data count as old even before a request has failed.

const loaded = new Map(); // When each function that loads a part of the page last succeeded.
let states = []; // The badges that the daemon's last answer gave.
let failure = null; // Why the last refresh has failed.
let loop = null; // The running refresh, with its function `load`, its `interval` and its `timer`.

// Fills the head of the page: which daemon this is, its address and its state.
export function head(daemon, address, ...badges) {
  document.title = `${daemon} ${address}`;
  show("daemon", daemon);
  show("address", address);
  states = badges;
  drawState();
}

function drawState() {
  const last = loaded.get(loop?.load);
  const isStale = failure !== null || Date.now() - last > OLD_MS;
  document.body.classList.toggle("stale", isStale);
  const age = last && element("span", { class: "muted" }, `last updated ${ago(Math.max(1000, Date.now() - last))}`);
  // `show` takes the nodes that it gets, so it gets copies.
  const copies = states.flat(Infinity).map((part) => (part instanceof Node ? part.cloneNode(true) : part));
  show("state", isStale ? [state(failure ? "bad" : "warn", last ? "out of date" : "no data"), " ", age] : copies);
}

async function run(own) {
  clearTimeout(own.timer);
  own.isWanted = true;
  if (own.isRunning) return; // Two loads at once could show their results in the wrong order.
  own.isRunning = true;
  while (own.isWanted && own === loop && !document.hidden) {
    own.isWanted = false;
    const error = await own.load().then(() => null, (thrown) => thrown);
    if (!error) loaded.set(own.load, Date.now());
    if (own === loop) report(error);
  }
  own.isRunning = false;
  if (own === loop) own.timer = setTimeout(run, own.interval, own);
}

function report(error) {
  const last = loaded.get(loop.load);
  failure = error;
  message("bad", error && [`The page can't be refreshed${last ? `, and shows the state of ${time(last)}` : ""}. `, explained(error)], "refresh");
  drawState();
}

// Calls `load` periodically while the page is visible, in place of any function that was given before.
export function every(interval, load) {
  clearTimeout(loop?.timer);
  loop = { load, interval };
  refresh();
}

// Refreshes the page without waiting for the interval.
export function refresh() {
  drawState();
  if (loop) run(loop);
}

// Shows the part of the page that the address names (#tab-…) and keeps it up to date.
// `parts` has the function that loads and shows each part, by name; the first part is the default.
export function tabs(parts, interval) {
  const change = () => {
    const wanted = location.hash.slice(1);
    const name = wanted in parts ? wanted : Object.keys(parts)[0];
    for (const part of document.querySelectorAll("[data-tab]")) part.hidden = part.dataset.tab !== name;
    for (const link of document.querySelectorAll("nav a")) {
      if (link.hash === `#${name}`) link.setAttribute("aria-current", "page");
      else if (link.hash) link.removeAttribute("aria-current");
    }
    every(interval, parts[name]);
  };
  addEventListener("hashchange", change);
  change();
}

document.addEventListener("visibilitychange", refresh);
setInterval(drawState, 1000);
