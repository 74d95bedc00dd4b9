// The nameservice on a NameNode's overview: all its NameNodes, with their states and links.

import { panel } from "/static/daemon.js";
import { namenodeState } from "/static/namenode/failovers.js";
import { askNameNodes } from "/static/failures.js";
import { element, show, table } from "/static/page.js";

// Shows the NameNodes of /namenodes. A NameNode without HA has no such page, and lists only itself.
export async function showNameservice({ NameNodeStatus: status, Failover: own }) {
  let nodes = [{ id: own.NameNodeId, page: location.origin, address: status.HostAndPort, state: status.State }];
  let note = status.NNRole === "NameNode" && "This NameNode runs without high availability, so no other one can take over.";
  try {
    const all = await askNameNodes();
    if (all.length > 0) [nodes, note] = [all, ""];
  } catch (error) {
    [nodes[0].state, note] = [null, `The other NameNodes could not be asked: ${error.message}`];
  }
  const name = (node) => [
    element("a", { href: `${node.page}/dfshealth.html` }, node.id || status.NNRole),
    node.id === own.NameNodeId && element("span", { class: "muted aside" }, "this page"),
  ];
  show("nameservice", panel(
    own.Nameservice ? `Nameservice ${own.Nameservice}` : "NameNodes",
    table("NameNodes of the nameservice", [
      { title: "NameNode", cell: name, tight: true },
      { title: "State", cell: namenodeState },
      { title: "RPC address", cell: (node) => node.address },
      { title: "Web address", cell: (node) => node.page },
    ], nodes, { caption: false }),
    note && element("p", { class: "muted" }, note),
  ));
}
