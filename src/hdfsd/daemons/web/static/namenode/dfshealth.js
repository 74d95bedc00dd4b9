// The NameNode's page: one part for each #tab-… of Hadoop's page.

import { showErrors } from "/static/daemon.js";
import { showDataNodes, showVolumeFailures } from "/static/namenode/datanodes.js";
import { showFailovers } from "/static/namenode/failovers.js";
import { showGraphs } from "/static/namenode/graphs.js";
import { loadHead, NAMENODE } from "/static/namenode_head.js";
import { showNameservice } from "/static/namenode/nameservice.js";
import { showOverview } from "/static/namenode/overview.js";
import { tabs } from "/static/refresh.js";
import { oneAtATime } from "/static/requests.js";
import { showSnapshots } from "/static/namenode/snapshots.js";
import { showStartup } from "/static/namenode/startup.js";
import { showUsage } from "/static/namenode/usage.js";
import { showVerdict } from "/static/namenode/verdict.js";

// Loads the beans of the page's head and those in `names`, then calls `show`. Each tab names only
// the beans that it needs, because some are long in large clusters.
async function load(show, ...names) {
  const found = await loadHead("NameNode", ...names);
  if (found.NameNodeStatus || show === showStartup) await show(found);
  else location.hash = "#tab-startup-progress";
}

// These parts ask other daemons, which may take seconds, so the rest of the overview does not wait for them.
const [verdict, nameservice] = [showVerdict, showNameservice].map(oneAtATime);

function overview() {
  verdict();
  const draw = (found) => {
    nameservice(found);
    showOverview(found);
  };
  return Promise.all([showErrors(), showGraphs(), load(draw, `${NAMENODE}NameNodeInfo`, `${NAMENODE}FSNamesystem`,
    `${NAMENODE}FSNamesystemState`, `${NAMENODE}ECBlockGroupsState`, `${NAMENODE}BlockStats`, "hdfsd:service=NameNode,name=*", "java.lang:type=Memory")]);
}

tabs({
  "tab-overview": overview,
  "tab-datanode": () => load(showDataNodes, `${NAMENODE}NameNodeInfo`),
  "tab-datanode-volume-failures": () => load(showVolumeFailures, `${NAMENODE}NameNodeInfo`),
  "tab-snapshot": () => load(showSnapshots, `${NAMENODE}SnapshotInfo`),
  "tab-usage": () => load(showUsage),
  "tab-startup-progress": () => load(showStartup),
  "tab-failover": () => load(showFailovers),
}, 3000);
