// Requests to WebHDFS. A change is a PUT, POST or DELETE with a header that no other site can send.

import { sentence } from "/static/failures.js";
import { encoded } from "/static/page.js";
import { json, put, Refused, request, Unanswered } from "/static/requests.js";

const ROOT = "/webhdfs/v1";
const CUSTOM_HEADER = "X-XSRF-HEADER";
const LIMIT_MS = 30_000;
export const TREE_LIMIT_MS = 120_000; // The limit of operations that walk a whole tree.

let protection = null; // The settings dfs.webhdfs.rest-csrf.*, once they are known.

async function csrf() {
  const setting = async (name) => {
    try {
      return (await json(`/conf?name=dfs.webhdfs.rest-csrf.${name}`, { headers: { Accept: "application/json" } })).property.value;
    } catch (error) {
      if (error instanceof Unanswered || error.status === 503) throw error;
      return ""; // The page of settings may be for administrators only.
    }
  };
  protection ??= await Promise.all([setting("enabled"), setting("custom-header")]);
  return { enabled: protection[0] === "true", headers: { [protection[1] || CUSTOM_HEADER]: "page" } };
}

export function user() {
  return sessionStorage.getItem("user") ?? "";
}

export function setUser(name) {
  sessionStorage.setItem("user", name);
}

// Fetches JSON as the user `as`. The server would remember a named user in a cookie, which would outlast the
// field User, so such a request neither sends nor accepts cookies. For the same reason, no link names a user.
export async function jsonAsUser(path, parameters, { as = user(), ...options } = {}) {
  const query = new URLSearchParams({ ...parameters, ...(as && { "user.name": as }) });
  try {
    return await json(`${path}?${query}`, { credentials: as ? "omit" : "same-origin", ...options });
  } catch (error) {
    if (error.status !== 401 || !as) throw error;
    throw new Refused(401, "This cluster knows its users by their Kerberos tickets: clear the field User");
  }
}

export function read(path, op, parameters, options) {
  return jsonAsUser(`${ROOT}${encoded(path)}`, { op, ...parameters }, { limitMs: LIMIT_MS, ...options });
}

// Returns the status of a path, or null if it does not exist.
export async function statusOf(path, options) {
  try {
    return (await read(path, "GETFILESTATUS", {}, options)).FileStatus;
  } catch (error) {
    if (error.status === 404) return null;
    throw error;
  }
}

export const gone = (path) => new Refused(404, `${path} no longer exists`);

// Returns the status of the entry that the reader has seen as `known`. Throws if the path has no entry or another one.
export async function stillThere(path, known) {
  const status = await statusOf(path);
  if (!status) throw gone(path);
  if (status.fileId !== known.fileId) throw new Refused(404, `${path} has been replaced by another entry, which was left alone`);
  return status;
}

// Returns the user with whose rights requests are made.
export async function effectiveUser() {
  return (await read("/", "GETHOMEDIRECTORY")).Path.split("/").at(-1);
}

export async function change(method, path, op, parameters) {
  const { headers } = await csrf();
  const found = await read(path, op, parameters, { method, headers, limitMs: TREE_LIMIT_MS }).catch((error) => {
    if (error instanceof Unanswered) error.message = `${sentence(error.message)} The change may have been made or not`;
    throw error;
  });
  if (found.boolean === false) throw gone(path); // DELETE and SETREPLICATION report a missing path in this way.
}

// Returns the address at which a DataNode serves a file. It has the user's name or token.
export async function contentAddress(path, parameters) {
  const url = new URL((await read(path, "OPEN", { ...parameters, noredirect: true })).Location);
  url.pathname = url.pathname.replaceAll(";", "%3B"); // Browsers would end the name of a download at a semicolon.
  return url;
}

// Reads a part of a file from a DataNode.
export async function content(path, offset, length) {
  const body = await request(await contentAddress(path, { offset, length }), { limitMs: LIMIT_MS });
  return new Uint8Array(await body.arrayBuffer());
}

// Sends a file to a DataNode as the user `as`; `progress` gets the number of bytes sent. `cancel` aborts the upload.
export async function upload(path, file, { overwrite, as, progress, cancel }) {
  const { enabled, headers } = await csrf();
  const { Location: where } = await read(path, "CREATE", { overwrite, noredirect: true }, { method: "PUT", headers, as });
  await put(where, file, { headers: enabled ? headers : {}, progress, cancel });
}
