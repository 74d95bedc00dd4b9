// The overview tab of a NameNode's page: its state, and what needs attention in the cluster.

import { fullMeter, fullShare, fullText, loginNote, panel, space } from "/static/daemon.js";
import { bytes, count, element, encoded, facts, plural, show, state, table, time } from "/static/page.js";
import { inner } from "/static/requests.js";
import { journalTable } from "/static/namenode/failovers.js";

const NEARLY_FULL = 0.9;
const CONTENTS = { IMAGE_AND_EDITS: "images and edits", IMAGE: "images", EDITS: "edits" };

export function showOverview(found) {
  const { NameNodeInfo: info, NameNodeStatus: status, FSNamesystem: system, ECBlockGroupsState: groups } = found;
  const isActive = status.State === "active";
  show("summary", notices(info), element("div", { class: "tiles" }, tiles(system, isActive)), isActive && damagedFiles(info, system));
  show(
    "overview",
    element(
      "div",
      { class: "panels" },
      panel("Capacity", space(system.CapacityTotal, system.CapacityUsed, system.CapacityRemaining)),
      panel("Files and blocks", objects(system, isActive)),
      panel("DataNodes", nodes(system, found.FSNamesystemState)),
    ),
    element(
      "div",
      { class: "panels" },
      panel("NameNode", about(info, status, system)),
      panel("Process", process(info, found["java.lang:type=Memory"], found.EventLoop)),
    ),
    Boolean(groups?.UsedEcPolicies) && panel("Erasure coding", blockGroups(groups, system, isActive)),
    panel("Journals", journals(info, found.Failover)),
    panel("Storage directories", directories(info)),
    panel("Storage types", storageTypes(found.BlockStats)),
  );
}

function notices(info) {
  const notice = (kind, text) => element("p", { class: `message ${kind}`, role: "status" }, text);
  const rolling = info.RollingUpgradeStatus;
  return [
    Boolean(info.Safemode) && notice("warn", info.Safemode),
    rolling && notice("idle", `A rolling upgrade has been in progress since ${time(rolling.startTime)}. `
      + (rolling.createdRollbackImages ? "Its rollback image exists." : "Its rollback image does not exist yet.")),
    info.UpgradeFinalized === false && !rolling && notice("warn", "An upgrade is not finalized."),
  ];
}

// Builds the four figures below the verdict, each with badges for what is wrong with it.
function tiles(system, isActive) {
  const tile = (title, value, ...below) => element("div", { class: "panel tile" },
    element("div", { class: "muted" }, title), element("div", { class: "figure" }, value), element("div", { class: "line" }, below));
  const badges = (otherwise, ...rows) => {
    const found = rows.filter(([, number]) => number > 0).map(([kind, number, word]) => state(kind, `${count(number)} ${word}`));
    return found.length ? found : otherwise;
  };
  const muted = (text) => element("span", { class: "muted" }, text);
  const { CapacityTotal: total, CapacityRemaining: free, NumLiveDataNodes: live } = system;
  const left = `${bytes(free)} free`;
  return [
    tile("Live DataNodes", count(live), badges(live ? state("good", "none dead") : state("bad", "none registered"),
      ["bad", unexpectedlyDead(system), "dead"], ["warn", system.StaleDataNodes, "stale"], ["idle", system.NumDeadDataNodes - unexpectedlyDead(system), "out of service"])),
    tile("Capacity", total ? `${fullText(total, free)} full` : "none", fullShare(total, free) >= NEARLY_FULL ? state("bad", left) : muted(left)),
    tile("Blocks", count(system.BlocksTotal), isActive
      ? badges(state("good", "none missing"), ["bad", system.MissingBlocks, "missing"], ["warn", system.CorruptBlocks, "corrupt"], ["warn", underReplicated(system), "under-replicated"], ["warn", system.BadlyDistributedBlocks, "misplaced"])
      : muted("the active NameNode checks them")),
    tile("Files, directories", count(system.FilesTotal), muted(`${count(system.NumFilesUnderConstruction)} being written`)),
  ];
}

// Counts the dead DataNodes that were neither decommissioned nor put into maintenance.
function unexpectedlyDead(system) {
  return system.NumDeadDataNodes - system.NumDecomDeadDataNodes - system.NumInMaintenanceDeadDataNodes;
}

function damagedFiles(info, system) {
  const rows = inner(info.CorruptFiles, []).map((line) => line.match(/^(\S+)\s[^/]*(.*)$/s)).map(([, block, path]) => ({ block, path }));
  const directory = (path) => `/explorer.html#${encoded(path.replace(/\/[^/]*$/, "") || "/")}`;
  return system.MissingBlocks > 0 && element("details", { class: "panel", "data-key": "damaged" },
    element("summary", {}, `Files of the ${plural(system.MissingBlocks, "missing block")}`),
    info.Withheld ? loginNote() : table("The first files with missing blocks", [
      { title: "File", value: (row) => row.path, cell: (row) => element("a", { href: directory(row.path) }, row.path), long: true },
      { title: "Block", value: (row) => row.block },
    ], rows, { caption: rows.length < system.MissingBlocks }));
}

// Shows a number that should be 0 as a badge when it is not.
function flagged(kind, number) {
  return number > 0 ? state(kind, count(number)) : "0";
}

function about(info, status, system) {
  return facts(
    ["Role", status.NNRole],
    ["State since", status.LastHATransitionTime > 0 && time(status.LastHATransitionTime)],
    ["Cluster", info.ClusterId],
    ["Block pool", info.BlockPoolId],
    ["Last checkpoint", system.LastCheckpointTime > 0 ? time(system.LastCheckpointTime) : "never"],
  );
}

// Returns the blocks that lack some replicas. Hadoop's bean also counts those that lack all, or only a rack.
function underReplicated(system) {
  return system.UnderReplicatedBlocks - system.MissingBlocks - (system.BadlyDistributedBlocks ?? 0);
}

function objects(system, isActive) {
  return facts(
    ["Files and directories", count(system.FilesTotal)],
    ["Blocks", count(system.BlocksTotal)],
    ["Under-replicated", isActive && flagged("warn", underReplicated(system))],
    ["Misplaced", isActive && flagged("warn", system.BadlyDistributedBlocks)],
    ["Missing", isActive && flagged("bad", system.MissingBlocks)],
    ["Corrupt", isActive && flagged("warn", system.CorruptBlocks)],
    ["Waiting for deletion", count(system.PendingDeletionBlocks)],
    ["Files being written", count(system.NumFilesUnderConstruction)],
    ["Snapshots", count(system.Snapshots)],
  );
}

function blockGroups(groups, system, isActive) {
  return facts(
    ["Policies in use", groups.UsedEcPolicies],
    ["Enabled policies", groups.EnabledEcPolicies || "none"],
    ["Block groups", count(groups.TotalECBlockGroups)],
    ["Low redundancy", isActive && flagged("warn", groups.LowRedundancyECBlockGroups)],
    ["Without a spare unit", isActive && flagged("bad", system.HighestPriorityLowRedundancyECBlocks)],
    ["Missing", isActive && flagged("bad", groups.MissingECBlockGroups)],
    ["With a corrupt unit", isActive && flagged("warn", groups.CorruptECBlockGroups)],
  );
}

function nodes(system, more) {
  const link = (name, tab = "#tab-datanode") => element("a", { href: tab }, name);
  return facts(
    [link("Live"), count(system.NumLiveDataNodes)],
    [link("Dead"), flagged(unexpectedlyDead(system) ? "bad" : "idle", system.NumDeadDataNodes)],
    ["Stale", flagged("warn", system.StaleDataNodes)],
    [link("Racks", "/topology"), count(system.NumRacks)],
    ["Decommissioning", count(more.NumDecommissioningDataNodes)],
    ["Decommissioned", count(more.NumDecomLiveDataNodes + more.NumDecomDeadDataNodes)],
    ["Entering maintenance", count(more.NumEnteringMaintenanceDataNodes)],
    ["In maintenance", count(more.NumInMaintenanceLiveDataNodes + more.NumInMaintenanceDeadDataNodes)],
    [link("Failed volumes", "#tab-datanode-volume-failures"), flagged("bad", more.VolumeFailuresTotal)],
  );
}

function process(info, memory, loop) {
  const heap = memory?.HeapMemoryUsage;
  return facts(
    ["Started", info.NNStartedTimeInMillis && time(info.NNStartedTimeInMillis)],
    ["Version", info.Version],
    ["Memory", heap && bytes(heap.used)],
    ["Memory limit", heap?.max > 0 && bytes(heap.max)],
    ["Event loop blocked", loop && (loop.Count ? `${plural(loop.Count, "time")}, at most ${count(loop.MaxMillis)} ms` : "never")],
  );
}

function journals(info, failover) {
  const { LastAppliedOrWrittenTxId: txid } = inner(info.JournalTransactionInfo);
  return [
    element("p", {}, `Last transaction: ${txid ?? "unknown"}`),
    journalTable("Journals that this NameNode writes to", failover?.Journals ?? [], "This NameNode does not write to a shared journal now."),
  ];
}

function directories(info) {
  const { active = {}, failed = {} } = inner(info.NameDirStatuses);
  const rows = [
    ...Object.entries(active).map(([path, kind]) => ({ path, kind, state: "in use" })),
    ...Object.entries(failed).map(([path, kind]) => ({ path, kind, state: "failed" })),
  ];
  return table("Directories for images and edits", [
    { title: "Directory", value: (row) => row.path, long: true },
    { title: "Contents", value: (row) => CONTENTS[row.kind] ?? "–" },
    { title: "State", value: (row) => row.state, cell: (row) => state(row.state === "failed" ? "bad" : "good", row.state) },
  ], rows, { caption: false });
}

function storageTypes(stats) {
  return table("Storage of the DataNodes by type", [
    { title: "Type", value: ({ key }) => key },
    { title: "Full", value: ({ value }) => fullShare(value.capacityTotal, value.capacityRemaining), cell: ({ value }) => fullMeter(value.capacityTotal, value.capacityUsed, value.capacityRemaining) },
    { title: "Capacity", value: ({ value }) => value.capacityTotal, cell: ({ value }) => bytes(value.capacityTotal), number: true },
    { title: "Used by HDFS", value: ({ value }) => value.capacityUsed, cell: ({ value }) => bytes(value.capacityUsed), number: true },
    { title: "Free", value: ({ value }) => value.capacityRemaining, cell: ({ value }) => bytes(value.capacityRemaining), number: true },
    { title: "DataNodes in service", value: ({ value }) => value.nodesInService, number: true },
  ], stats?.StorageTypeStats ?? [], { caption: false, empty: "No DataNode has reported its storage yet." });
}
