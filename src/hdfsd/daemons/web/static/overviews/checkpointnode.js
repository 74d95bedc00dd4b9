// The CheckpointNode's page: its last image, and whether the NameNode accepted it.

import { lastCheckpoint } from "/static/overviews/checkpoints.js";
import { panel, showErrors } from "/static/daemon.js";
import { count, element, facts, message, show, state } from "/static/page.js";
import { every, head } from "/static/refresh.js";
import { beans } from "/static/requests.js";

async function load() {
  const { NameNodeStatus: status, NameNodeInfo: info, Checkpoints: made } = await beans("*:service=NameNode,*");
  head("CheckpointNode", status.HostAndPort, made.LastFailure ? state("bad", "last checkpoint failed") : state("good", "running"));
  message("bad", made.LastFailure ? `The last checkpoint failed: ${made.LastFailure}` : "", "failure");
  show(
    "overview",
    element(
      "div",
      { class: "panels" },
      panel("CheckpointNode", facts(
        ["Version", info.Version],
        ["Cluster", info.ClusterId],
        ["Block pool", info.BlockPoolId],
      )),
      panel("Last checkpoint", lastCheckpoint(made.LastSave, made.Receivers[0])),
      panel("Next checkpoint", facts(
        ["Transactions since the last one", count(made.TransactionsSinceLastCheckpoint)],
        ["Failed since the start", count(made.SavesFailed)],
      )),
    ),
  );
  await showErrors();
}

every(5000, load);
