// Every request of the pages. Each has a time limit, and fails with Refused or Unanswered.

import { duration } from "/static/page.js";

const LIMIT_MS = 10_000;
const UPLOAD_LIMIT_MS = 120_000; // A DataNode reads nothing while it replaces a failed member of its pipeline.

// The server has answered with an error.
export class Refused extends Error {
  constructor(status, text, exception = "") {
    super(text);
    this.status = status;
    this.exception = exception; // The name of Hadoop's RemoteException, if there is one.
  }
}

// No complete answer has arrived, so a change may or may not have been made.
export class Unanswered extends Error {
  constructor(url, what) {
    const { origin, host } = new URL(url, location.href);
    const isOwn = origin === location.origin;
    super(`${isOwn ? host : `The DataNode at ${host}`} ${what}`);
    this.isOwn = isOwn; // Whether the daemon that serves this page has failed.
  }
}

function refusal({ status, statusText }, text) {
  try {
    const remote = JSON.parse(text).RemoteException;
    return new Refused(status, remote.message ?? remote.exception, remote.exception);
  } catch {
    return new Refused(status, text.startsWith("<") || !text ? `${status} ${statusText}` : text.slice(0, 2000));
  }
}

// Returns a signal that aborts a request after a silence of `limitMs`. Each call of `renew` restarts that time.
function watchdog(url, limitMs) {
  const control = new AbortController();
  let timer = null;
  const stop = () => clearTimeout(timer);
  const renew = () => {
    stop();
    timer = setTimeout(() => control.abort(new Unanswered(url, `has not answered for ${duration(limitMs).replace(".0 ", " ")}`)), limitMs);
  };
  renew();
  return { signal: control.signal, renew, stop };
}

// Returns the body of the answer as a Blob. The other options are those of `fetch`.
export async function request(url, { limitMs = LIMIT_MS, ...options } = {}) {
  const { signal, renew, stop } = watchdog(url, limitMs);
  const pieces = [];
  let reply = null;
  try {
    reply = await fetch(url, { cache: "no-store", ...options, signal });
    const reader = reply.body.getReader();
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
      pieces.push(piece.value);
      renew();
    }
  } catch {
    throw signal.reason ?? new Unanswered(url, reply ? "has broken off its answer" : "can't be reached");
  } finally {
    stop();
  }
  const body = new Blob(pieces);
  if (!reply.ok) throw refusal(reply, await body.text());
  return body;
}

export async function json(url, options) {
  const text = await (await request(url, options)).text();
  // Block ids may have more digits than JavaScript's numbers can hold.
  return text ? JSON.parse(text.replace(/"blockId":(-?\d+)/g, '"blockId":"$1"')) : {};
}

// Sends a file with PUT. Unlike `fetch`, it reports the bytes sent to `progress`. The signal `cancel` aborts it.
export async function put(url, file, { headers, progress, cancel }) {
  cancel.throwIfAborted();
  const { signal, renew, stop } = watchdog(url, UPLOAD_LIMIT_MS);
  const sent = new XMLHttpRequest();
  await new Promise((done, failed) => {
    const abort = (event) => {
      failed(event.target.reason);
      sent.abort();
    };
    signal.addEventListener("abort", abort);
    cancel.addEventListener("abort", abort);
    sent.open("PUT", url);
    for (const [name, value] of Object.entries(headers)) sent.setRequestHeader(name, value);
    sent.upload.onprogress = (event) => {
      renew();
      progress(event.loaded);
    };
    // Once the DataNode has all bytes, it stores the file, so only its answer tells the outcome.
    sent.upload.onload = () => cancel.removeEventListener("abort", abort);
    sent.onload = () => (sent.status < 300 ? done() : failed(refusal(sent, sent.responseText)));
    sent.onerror = () => failed(new Unanswered(url, "can't be reached or has closed the connection"));
    sent.send(file.slice()); // The slice has no content type, because DataNodes do not allow that header.
  }).finally(stop);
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

// Returns a function that calls `work`, unless its previous call is still running; then it shares that result.
export function oneAtATime(work) {
  let running = null;
  return (...values) => {
    running ??= work(...values).finally(() => { running = null; });
    return running;
  };
}
