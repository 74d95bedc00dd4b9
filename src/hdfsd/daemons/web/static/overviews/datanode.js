// The DataNode's page: its volumes, and its contact with each NameNode.

import { fromNow, panel, showErrors, space, when } from "/static/daemon.js";
import { bytes, count, element, facts, message, show, state, table } from "/static/page.js";
import { every, head } from "/static/refresh.js";
import { beans, inner } from "/static/requests.js";

async function load() {
  const found = await beans("*:service=DataNode,*");
  const { DataNodeInfo: info, FSDatasetState: dataset, Health: health } = found;
  const activity = Object.entries(found).find(([name]) => name.startsWith("DataNodeActivity"))?.[1] ?? {};
  const failed = health.FailedVolumes;
  const hanging = (health.HangingVolumes ?? []).map((volume) => volume.Path);
  const federated = health.BlockPools.length > 1;
  const lost = health.NameNodes.filter((node) => node.Failure);
  // The DataNode drops a NameNode that refuses it, so such a nameservice has no rows.
  const refusing = health.BlockPools.map((pool) => pool.Nameservice)
    .filter((name) => federated && !health.NameNodes.some((node) => node.Nameservice === name));
  head("DataNode", `${info.DatanodeHostname}:${info.DataPort}`,
    failed.length > 0 && state("bad", failed.length === 1 ? "1 failed volume" : `${failed.length} failed volumes`), " ",
    hanging.length > 0 && state("warn", "a volume hangs"), " ",
    lost.length > 0 && state("warn", "NameNode does not answer"), " ",
    refusing.length > 0 && state("bad", "refused by a nameservice"),
    !failed.length && !hanging.length && !lost.length && !refusing.length && state("good", "running"));
  message("bad", failed.map((volume) => `The volume ${volume.Path} has failed: ${volume.Reason}`).join("\n"), "volumes");
  message("bad", refusing.map((name) =>
    `All NameNodes of ${name} refuse this DataNode. The log says why; dfsadmin -refreshNamenodes tries again.`).join("\n"), "refusals");
  show(
    "overview",
    element(
      "div",
      { class: "panels" },
      panel("DataNode", facts(
        ["Version", info.Version],
        ["Cluster", info.ClusterId],
        ["Block pool", !federated && health.BlockPoolId],
        ["Ports", `data ${info.DataPort}, RPC ${info.RpcPort}, HTTP ${info.HttpPort}`],
      )),
      panel("Space", space(dataset.Capacity, dataset.DfsUsed, dataset.Remaining)),
      panel("Blocks", blocks(info, dataset, activity)),
    ),
    panel("Volumes", volumes(inner(info.VolumeInfo), failed, hanging)),
    ...(federated ? [panel("Block pools", pools(health.BlockPools))] : []),
    panel("NameNodes", namenodes(health.NameNodes, federated)),
  );
  await showErrors();
}

function blocks(info, dataset, activity) {
  const slow = inner(info.SlowDisks, []);
  return facts(
    ["Stored", count(Object.values(inner(info.VolumeInfo)).reduce((sum, volume) => sum + volume.numBlocks, 0))],
    ["Kept in memory", count(dataset.NumBlocksCached)],
    ["Checked by the block scanner", count(activity.BlocksVerified ?? 0)],
    ["Found damaged", count(activity.BlockVerificationFailures ?? 0)],
    ["Slow disks", slow.length > 0 && slow.join(", ")],
  );
}

function volumes(used, failed, hanging) {
  const rows = [
    ...failed.map((volume) => ({ path: volume.Path, since: volume.Time, failed: true, used: 0, free: 0, blocks: 0 })),
    ...Object.entries(used).map(([path, volume]) => ({
      path, type: volume.storageType, used: volume.usedSpace, free: volume.freeSpace, blocks: volume.numBlocks,
      reserved: volume.reservedSpace + volume.reservedSpaceForReplicas, hangs: hanging.includes(path),
    })),
  ];
  const size = (value) => (row) => (row.failed ? "–" : bytes(value(row)));
  const use = (row) => (row.hangs ? "hangs" : "in use");
  return table("Volumes", [
    { title: "Directory", value: (row) => row.path, long: true },
    {
      title: "State", value: (row) => (row.failed ? "failed" : use(row)),
      cell: (row) => (row.failed ? [state("bad", "failed"), " ", when(row.since)] : state(row.hangs ? "warn" : "good", use(row))),
    },
    { title: "Type", value: (row) => row.type ?? "–" },
    { title: "Used by HDFS", value: (row) => row.used, cell: size((row) => row.used), number: true },
    { title: "Free", value: (row) => row.free, cell: size((row) => row.free), number: true },
    { title: "Reserved", value: (row) => row.reserved ?? 0, cell: size((row) => row.reserved), number: true },
    { title: "Blocks", value: (row) => row.blocks, cell: (row) => (row.failed ? "–" : count(row.blocks)), number: true },
  ], rows, { caption: false });
}

function pools(rows) {
  return table("Block pools", [
    { title: "Nameservice", value: (row) => row.Nameservice },
    { title: "Block pool", value: (row) => row.BlockPoolId || "no NameNode reached yet", long: true },
    { title: "Used", value: (row) => row.Used, cell: (row) => bytes(row.Used), number: true },
  ], rows, { caption: false });
}

function namenodes(rows, federated) {
  return table("NameNodes", [
    ...(federated ? [{ title: "Nameservice", value: (row) => row.Nameservice }] : []),
    { title: "NameNode", value: (row) => row.NameNode },
    { title: "Address", value: (row) => row.Address },
    { title: "State", value: (row) => (row.Active ? "active" : "standby"), cell: contact, long: true },
    { title: "Last answer", value: (row) => row.LastAnswer, cell: (row) => fromNow(row.LastAnswer) },
    { title: "Last full block report", value: (row) => row.LastBlockReport, cell: report },
  ], rows, { caption: false, empty: "No NameNode accepts this DataNode. The log says why." });
}

function contact(row) {
  if (row.Failure) return [state("bad", "does not answer"), ` ${row.Failure}`];
  return row.Active ? state("good", "active") : state("idle", "standby");
}

function report(row) {
  return row.LastBlockReport > 0 ? `${fromNow(row.LastBlockReport)}, ${count(row.ReplicasReported)} replicas` : "none yet";
}

every(5000, load);
