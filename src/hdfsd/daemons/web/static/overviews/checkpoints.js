// The last checkpoint, on the pages of the daemons that only make checkpoints.

import { fromNow } from "/static/daemon.js";
import { bytes, count, duration, element, facts, time } from "/static/page.js";

// Describes the last checkpoint. `answer` is the NameNode's reply to its upload: an outcome and perhaps a detail.
export function lastCheckpoint(last, answer) {
  if (!last) return element("p", { class: "muted" }, "No checkpoint has been made since the start.");
  return facts(
    ["Began", `${time(last.Began)}, ${fromNow(last.Began)}`],
    ["Took", duration(last.DurationMs)],
    ["Up to transaction", count(last.TxId)],
    ["Size", bytes(last.Bytes)],
    ["Cause", last.Reason],
    ["Answer of the NameNode", answer && [answer.Outcome, answer.Detail].filter(Boolean).join(": ")],
  );
}
