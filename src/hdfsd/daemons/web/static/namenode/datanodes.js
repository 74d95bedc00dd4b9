// The DataNode tabs of a NameNode's page: usage, nodes that are leaving, and failed volumes.

import { FULL, fullMeter, fullShare, note, panel } from "/static/daemon.js";
import { ago, bytes, count, duration, element, show, state, svg, table, time } from "/static/page.js";
import { inner } from "/static/requests.js";

const BINS = 20;
const HEIGHT = 90;
const STATES = {
  "In Service": ["good", "in service"],
  "Decommission In Progress": ["warn", "decommissioning"],
  "Decommissioned": ["idle", "decommissioned"],
  "Entering Maintenance": ["warn", "entering maintenance"],
  "In Maintenance": ["idle", "in maintenance"],
};

const rows = (text) => Object.entries(inner(text)).map(([name, node]) => ({ name, ...node }));

export function showDataNodes({ NameNodeInfo: info, NameNodeStatus: status }) {
  const live = rows(info.LiveNodes).map((node) => ({ ...node, alive: true }));
  const dead = rows(info.DeadNodes).map((node) => ({ ...node, alive: false }));
  live.sort((a, b) => (b.volfails > 0) - (a.volfails > 0)); // Nodes with failed volumes come first.
  const others = [
    panel("Decommissioning", leaving("Decommissioning DataNodes", rows(info.DecomNodes), "decommissionOnlyReplicas")),
    panel("Entering maintenance", leaving("DataNodes that enter maintenance", rows(info.EnteringMaintenanceNodes), "maintenanceOnlyReplicas")),
    panel("Slow DataNodes and disks", slow("Slow DataNodes", inner(status.SlowPeersReport, []), "SlowNode"), slow("Slow disks", inner(status.SlowDisksReport, []), "SlowDiskID")),
  ];
  show(
    "datanodes",
    panel("DataNodes", dead.length > 0 && element("p", {}, state("bad", `${count(dead.length)} dead`)),
      table("DataNodes", COLUMNS, [...dead, ...live], { caption: false, key: (node) => node.uuid || node.name, empty: "No DataNode has registered yet." }),
      live.length > 0 && note(FULL)),
    live.length > 0 && panel("How full the DataNodes are", histogram(live)),
    // Panels without tables need little room, and stand side by side.
    element("div", { class: others.some((part) => part.querySelector("table")) ? false : "panels" }, others),
  );
}

export function showVolumeFailures({ NameNodeInfo: info }) {
  const failed = rows(info.LiveNodes).filter((node) => node.volfails > 0);
  show("volume-failures", panel("Volume failures", table("DataNodes with failed volumes", [
    { title: "DataNode", value: (node) => node.name, cell: link, tight: true },
    { title: "Failed volumes", value: (node) => node.volfails, number: true },
    { title: "Last failure", value: (node) => node.lastVolumeFailureDate, cell: (node) => time(node.lastVolumeFailureDate), tight: true },
    { title: "Lost capacity", value: (node) => node.estimatedCapacityLostTotal, cell: (node) => bytes(node.estimatedCapacityLostTotal), number: true },
    { title: "Directories", value: (node) => (node.failedStorageIDs ?? []).join("\n"), cell: (node) => (node.failedStorageIDs ?? []).map((path) => element("div", {}, path)), long: true },
  ], failed, { caption: false, empty: "No live DataNode reports a failed volume." })));
}

function stateOf(node) {
  const [kind, word] = STATES[node.adminState] ?? ["warn", node.adminState];
  if (node.alive) return [kind, word];
  return node.adminState === "In Service" ? ["bad", "dead"] : ["idle", `dead, ${word}`];
}

// Links to the DataNode's own page, at the address that it registered.
function link(node) {
  const [host] = node.name.split(/:\d+$/);
  const [port, secure] = [node.infoAddr, node.infoSecureAddr].map((address) => Number(address?.match(/\d+$/)?.[0] ?? 0));
  if (!port && !secure) return node.name;
  return element("a", { href: secure ? `https://${host}:${secure}/` : `http://${host}:${port}/` }, node.name);
}

const taken = (node) => fullShare(node.capacity, node.remaining);

const COLUMNS = [
  { title: "DataNode", value: (node) => node.name, cell: link, tight: true },
  { title: "State", value: (node) => stateOf(node)[1], cell: (node) => state(...stateOf(node)) },
  { title: "Failed volumes", value: (node) => node.volfails ?? 0, cell: (node) => (node.volfails ? state("bad", node.volfails) : node.alive ? "0" : "–"), number: true },
  { title: "Last contact", value: (node) => node.lastContact, cell: (node) => ago(node.lastContact * 1000), number: true },
  { title: "Full", value: (node) => (node.alive ? taken(node) : -1), cell: (node) => (node.alive ? fullMeter(node.capacity, node.used, node.remaining) : "–") },
  { title: "Used by HDFS", value: (node) => node.used ?? -1, cell: (node) => (node.alive ? bytes(node.used) : "–"), number: true },
  { title: "Capacity", value: (node) => node.capacity ?? -1, cell: (node) => (node.alive ? bytes(node.capacity) : "–"), number: true },
  { title: "Blocks", value: (node) => node.numBlocks ?? -1, cell: (node) => (node.alive ? count(node.numBlocks) : "–"), number: true },
  { title: "Block report", value: (node) => node.lastBlockReport ?? Infinity, cell: (node) => (node.alive ? ago(node.lastBlockReport * 60_000) : "–"), number: true },
  { title: "Rack", value: (node) => (node.upgradeDomain ? `${node.location} (${node.upgradeDomain})` : node.location), tight: true },
  { title: "Version", value: (node) => node.version ?? "", tight: true },
];

// Draws how many DataNodes are 0–5 %, 5–10 % … full.
function histogram(live) {
  const bins = Array(BINS).fill(0);
  for (const node of live) bins[Math.min(BINS - 1, Math.max(0, Math.floor(taken(node) * BINS)))] += 1;
  const most = Math.max(...bins);
  const all = Math.max(260, Math.min(1180, document.getElementById("datanodes").clientWidth - 34));
  const step = all / BINS;
  const bars = bins.map((number, index) => {
    const height = (number / most) * HEIGHT;
    return number > 0 && [
      svg("rect", { class: "active", x: index * step + 1, y: 18 + HEIGHT - height, width: step - 2, height },
        svg("title", {}, `${number} DataNodes are ${index * 5}–${index * 5 + 5} % full`)),
      svg("text", { x: (index + 0.5) * step, y: 13 + HEIGHT - height, "text-anchor": "middle" }, number),
    ];
  });
  const scale = [0, 25, 50, 75, 100].map((value) => svg("text", {
    class: "scale", x: (value / 100) * all, y: HEIGHT + 34, "text-anchor": value === 0 ? "start" : value === 100 ? "end" : "middle",
  }, `${value} %`));
  const words = bins.map((number, index) => number > 0 && `${index * 5}–${index * 5 + 5} %: ${number}`).filter(Boolean).join(", ");
  return svg("svg", { class: "timeline", width: all, height: HEIGHT + 40, role: "img", "aria-label": `Number of DataNodes by how full they are: ${words}` },
    svg("line", { class: "track", x1: 0, x2: all, y1: HEIGHT + 19, y2: HEIGHT + 19 }), bars, scale);
}

function leaving(name, nodes, without) {
  return table(name, [
    { title: "DataNode", value: (node) => node.name, tight: true },
    { title: "Under-replicated blocks", value: (node) => node.underReplicatedBlocks, number: true },
    { title: "Blocks without another live replica", value: (node) => node[without], number: true },
    { title: "Under-replicated in open files", value: (node) => node.underReplicateInOpenFiles, number: true },
    { title: "Done", value: (node) => node.progressPercent ?? 0, cell: (node) => `${node.progressPercent ?? 0} %`, number: true },
    { title: "Time left", value: (node) => node.timeLeftMs ?? -1, cell: (node) => (typeof node.timeLeftMs === "number" ? duration(node.timeLeftMs) : "–"), number: true },
    { title: "Since", value: (node) => node.decommissionDuration ?? -1, cell: (node) => (node.decommissionDuration === undefined ? "–" : duration(node.decommissionDuration)), number: true },
  ], nodes, { caption: false });
}

function slow(name, found, key) {
  return table(name, [
    { title: "Name", value: (row) => row[key] ?? "", long: true },
    { title: "Details", value: (row) => Object.entries(row).filter(([other]) => other !== key).map(([other, value]) => `${other}: ${JSON.stringify(value)}`).join("; "), long: true },
  ], Array.isArray(found) ? found : [], { empty: `${name}: none are reported.` });
}
