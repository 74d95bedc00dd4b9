// Requests to WebHDFS. A change is a PUT, POST or DELETE with a header that no other site can send.

import { encoded, json, Refused, refusal } from "/static/page.js";

const ROOT = "/webhdfs/v1";
const CUSTOM_HEADER = "X-XSRF-HEADER";

let protection = null; // The settings dfs.webhdfs.rest-csrf.*, once they are known.

async function headers() {
  protection ??= (async () => {
    const read = async (name) => {
      try {
        return (await json(`/conf?name=dfs.webhdfs.rest-csrf.${name}`, { headers: { Accept: "application/json" } })).property.value;
      } catch {
        return ""; // The page of settings may be for administrators only.
      }
    };
    const [enabled, name] = await Promise.all([read("enabled"), read("custom-header")]);
    return { enabled: enabled === "true", name: name || CUSTOM_HEADER };
  })();
  return protection;
}

export function user() {
  return sessionStorage.getItem("user") ?? "";
}

export function setUser(name) {
  sessionStorage.setItem("user", name);
}

// Returns the address of an operation.
export function address(path, op, parameters = {}) {
  const query = new URLSearchParams({ op, ...parameters });
  if (user()) query.set("user.name", user());
  return `${ROOT}${encoded(path)}?${query}`;
}

// A user that was entered here is not remembered in a cookie: the next request may name another one.
export const credentials = () => (user() ? "omit" : "same-origin");

export async function read(path, op, parameters) {
  try {
    return await json(address(path, op, parameters), { credentials: credentials() });
  } catch (error) {
    if (error.status !== 401 || !user()) throw error;
    throw new Refused(401, "This cluster knows its users by their Kerberos tickets: clear the field User");
  }
}

// Returns the user with whose rights requests are made.
export async function effectiveUser() {
  return (await read("/", "GETHOMEDIRECTORY")).Path.split("/").at(-1);
}

export async function change(method, path, op, parameters) {
  const found = await json(address(path, op, parameters), { method, credentials: credentials(), headers: { [(await headers()).name]: "page" } });
  // Some operations report a failure only in their result.
  if (found.boolean === false) throw new Refused(200, `${op} changed nothing: check that the target's directory exists and the target does not`);
  return found;
}

// Reads a part of a file from a DataNode.
export async function content(path, offset, length) {
  const { Location: where } = await read(path, "OPEN", { offset, length, noredirect: true });
  const reply = await fetch(where);
  if (!reply.ok) throw refusal(reply, await reply.text());
  return new Uint8Array(await reply.arrayBuffer());
}

// Sends a file to a DataNode; `progress` gets the number of bytes sent. `cancel` aborts the upload.
export async function upload(path, file, overwrite, progress, cancel) {
  const { Location: where } = await change("PUT", path, "CREATE", { overwrite, noredirect: true });
  const { enabled, name } = await headers();
  await new Promise((done, failed) => {
    const request = new XMLHttpRequest();
    request.open("PUT", where);
    if (enabled) request.setRequestHeader(name, "page");
    request.upload.onprogress = (event) => progress(event.loaded);
    request.onload = () => {
      if (request.status < 300) done();
      else failed(refusal({ status: request.status, statusText: request.statusText }, request.responseText));
    };
    request.onerror = () => failed(new Error(`the DataNode at ${new URL(where).host} can't be reached or closed the connection`));
    request.onabort = () => failed(new Error("cancelled"));
    // Once the DataNode has all bytes, it stores the file, so only its answer tells the outcome.
    const abort = () => request.abort();
    request.upload.onload = () => cancel.removeEventListener("abort", abort);
    cancel.throwIfAborted();
    cancel.addEventListener("abort", abort);
    request.send(file.slice()); // The slice has no content type, because DataNodes do not allow that header.
  });
}
