// The SecondaryNameNode's page: its last checkpoint, the running checkpoint, and what went wrong.

import { lastCheckpoint } from "/static/overviews/checkpoints.js";
import { list, panel, showErrors } from "/static/daemon.js";
import { count, duration, element, facts, message, meter, percent, show, state, time } from "/static/page.js";
import { every, head } from "/static/refresh.js";
import { beans } from "/static/requests.js";

async function load() {
  const { SecondaryNameNodeInfo: info, Checkpoints: made } = await beans("*:service=SecondaryNameNode,*");
  const failed = made.FailedDirectories;
  head("SecondaryNameNode", `of ${info.HostAndPort}`,
    made.LastFailure ? state("bad", "last checkpoint failed") : state("good", made.Running ? "making a checkpoint" : "waiting"), " ",
    made.NameNodeIsSilent && state("warn", "NameNode does not answer"), " ",
    failed.length > 0 && state("bad", "failed directory"));
  message("bad", made.LastFailure ? `The last checkpoint failed: ${made.LastFailure}` : "", "failure");
  show(
    "overview",
    element(
      "div",
      { class: "panels" },
      panel("SecondaryNameNode", facts(
        ["Version", info.Version],
        ["NameNode", info.HostAndPort],
        ["Started", time(info.StartTime)],
      )),
      panel("Last checkpoint", lastCheckpoint(made.LastCheckpoint, made.LastCheckpoint)),
      panel("Next checkpoint", nextOne(made)),
    ),
    panel("Directories", element("h3", {}, "Images"), list(info.CheckpointDirectories),
      element("h3", {}, "Edits"), list(info.CheckpointEditlogDirectories),
      failed.length > 0 && [element("h3", {}, "Failed"), list(failed)]),
  );
  await showErrors();
}

function nextOne(made) {
  const { Running: running, UncheckpointedTransactions: waiting, CheckpointTransactions: limit } = made;
  return [
    running && [element("p", {}, `Now: ${running.Step}`),
      running.Total && meter(running.Done, running.Total, percent(running.Done, running.Total), { limit: 2 })],
    facts(
      ["Due after", `${duration(made.CheckpointPeriodMs)}, or ${count(limit)} transactions`],
      ["Transactions since the last one", waiting !== null && count(waiting)],
      ["Made since the start", count(made.Checkpoints)],
      ["Failed since the start", count(made.CheckpointsFailed)],
    ),
  ];
}

every(5000, load);
