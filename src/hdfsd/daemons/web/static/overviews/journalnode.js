// The JournalNode's page: the progress of each journal, and what is wrong with it.

import { fromNow, panel, showErrors } from "/static/daemon.js";
import { bytes, count, duration, element, facts, message, show, state, table, time } from "/static/page.js";
import { every, head } from "/static/refresh.js";
import { beans } from "/static/requests.js";

const LAGGING = "lagging";

async function load() {
  const [hadoops, ours] = await Promise.all([
    beans("Hadoop:service=JournalNode,*"), beans("hdfsd:service=JournalNode,*"),
  ]);
  const { JournalNodeInfo: info } = hadoops;
  const journals = Object.entries(hadoops)
    .filter(([name]) => name.startsWith("Journal-"))
    .map(([name, bean]) => ({ id: name.slice("Journal-".length), ...bean, ...ours[name] }));
  const bad = journals.filter((journal) => judge(journal)[0] !== "good");
  head("JournalNode", info.HostAndPort, bad.length ? bad.map((journal) => [state(...judge(journal)), " "])
    : state(journals.length ? "good" : "idle", journals.length ? "in sync" : "no journal yet"));
  message("bad", journals.filter((journal) => journal.Failure)
    .map((journal) => `The journal ${journal.id} can't be opened: ${journal.Failure}`).join("\n"), "failures");
  message("bad", journals.filter((journal) => journal.Divergent.length)
    .map((journal) => `Finalized segments of ${journal.id} differ from those of other JournalNodes: ${journal.Divergent.join(", ")}`).join("\n"), "divergent");
  message("warn", journals.filter((journal) => judge(journal)[1] === LAGGING)
    .map((journal) => `The journal ${journal.id} lacks ${count(journal.CurrentLagTxns)} transactions that other JournalNodes have. `
      + "It rejoins with the active NameNode's next segment, and fetches the missing edits from the other JournalNodes.").join("\n"), "lag");
  show(
    "overview",
    panel("JournalNode", facts(
      ["Version", info.Version],
      ["Started", time(info.JNStartedTimeInMillis)],
      ["Clusters", [...new Set(info.ClusterIds)].join(", ")],
    )),
    journals.map((journal) => panel(`Journal ${journal.id}`, ...details(journal))),
  );
  await showErrors();
}

// Returns the kind and the label of a journal's state.
function judge(journal) {
  if (journal.Failed) return ["bad", "failed"];
  if (!journal.Formatted) return ["warn", "not formatted"];
  if (journal.DivergentSegments) return ["bad", "differs from others"];
  if (journal.DamagedSegments) return ["bad", "has a damaged segment"];
  if (journal.Learning) return ["warn", "fetching edits, does not vote yet"];
  if (journal.CurrentLagTxns > 0) return ["warn", LAGGING];
  return ["good", "in sync"];
}

function details(journal) {
  if (journal.Failed || !journal.Formatted) {
    return [facts(["State", state(...judge(journal))], ["Directory", journal.Directory])];
  }
  const lag = journal.CurrentLagTxns > 0
    ? `${count(journal.CurrentLagTxns)} transactions, for ${duration(journal.CurrentLagMillis)}` : "none";
  return [
    element(
      "div",
      { class: "panels" },
      facts(
        ["State", state(...judge(journal))],
        ["Lag", lag],
        ["Last transaction here", count(journal.LastWrittenTxId)],
        ["Last transaction on a majority", count(journal.CommittedTxId)],
        ["Last write", journal.LastJournalTimestamp > 0 ? `${time(journal.LastJournalTimestamp)}, ${fromNow(journal.LastJournalTimestamp)}` : "none since the start"],
      ),
      facts(
        ["Epoch of the writer", count(journal.LastWriterEpoch)],
        ["Promised epoch", count(journal.LastPromisedEpoch)],
        ["Writes to disk", syncs(journal)],
        ["Fetched from others", `${count(journal.NumEditLogsSynced)} segments`],
        ["Directory", journal.Directory],
        ["Free space", journal.FreeBytes < 0 ? state("bad", "can't be written") : bytes(journal.FreeBytes)],
      ),
    ),
    segments(journal),
  ];
}

function syncs(journal) {
  if (!journal.Syncs60sNumOps) return "none in the last minute";
  const milliseconds = (micros) => `${(micros / 1000).toFixed(1)} ms`;
  return `${milliseconds(journal.Syncs60s50thPercentileLatencyMicros)} median in the last minute, `
    + `${milliseconds(journal.Syncs60s99thPercentileLatencyMicros)} at the 99th percentile`;
}

function segments(journal) {
  const more = journal.SegmentCount > journal.Segments.length ? `, the newest ${journal.Segments.length} of ${count(journal.SegmentCount)}` : "";
  return element(
    "details",
    {},
    element("summary", {}, `Segments${more}`),
    table(`Segments of ${journal.id}`, [
      { title: "First transaction", value: (row) => row.FirstTxId, cell: (row) => count(row.FirstTxId), number: true },
      { title: "Last transaction", value: (row) => row.LastTxId ?? 0, cell: (row) => (row.LastTxId === null ? "none" : count(row.LastTxId)), number: true },
      { title: "State", value: (row) => (row.InProgress ? "being written" : "finished") },
    ], journal.Segments, { caption: false }),
  );
}

every(2000, load);
