// The page of the HttpFS gateway: which cluster it serves, and what its clients ask for.

import { fromNow, panel, showErrors } from "/static/daemon.js";
import { bytes, count, element, facts, show, state, table, time } from "/static/page.js";
import { every, head } from "/static/refresh.js";
import { beans } from "/static/requests.js";

async function load() {
  const { Gateway: gateway, Requests: requests, "ServerActivity-HttpFSServer": activity } = await beans("*:service=httpfs,*");
  head("HttpFS", `of ${gateway.FileSystem}`, state(gateway.AccessMode === "read-write" ? "good" : "idle", gateway.AccessMode));
  show(
    "overview",
    element(
      "div",
      { class: "panels" },
      panel("Gateway", facts(
        ["Version", gateway.Version],
        ["Started", `${time(gateway.StartTime)}, ${fromNow(gateway.StartTime)}`],
        ["File system", gateway.FileSystem],
        ["Address for clients", element("span", { class: "code" }, `${location.origin}/webhdfs/v1/`)],
      )),
      panel("Contents of files", facts(
        ["Running transfers", `${count(requests.Transfers)} of at most ${count(gateway.TransfersMax)}`],
        ["Sent to clients", bytes(activity.BytesRead)],
        ["Received from clients", bytes(activity.BytesWritten)],
      )),
    ),
    panel("Requests since the start", numbers("Operation", requests.Requests, "There were none.")),
    panel("Errors since the start", numbers("HTTP status", requests.Failures, "There were none.")),
  );
  await showErrors();
}

function numbers(title, counts, empty) {
  return table(title, [
    { title, value: ([name]) => name },
    { title: "Number", value: ([, number]) => number, cell: ([, number]) => count(number), number: true },
  ], Object.entries(counts), { empty, caption: false });
}

every(5000, load);
