// The head of a NameNode's pages: its state, and a link to the active NameNode if that is another one.

import { activeLink, learnNameNodes } from "/static/failures.js";
import { message, show, state } from "/static/page.js";
import { head } from "/static/refresh.js";
import { beans } from "/static/requests.js";

export const NAMENODE = "Hadoop:service=NameNode,name=";
const HEAD = [`${NAMENODE}NameNodeStatus`, `${NAMENODE}NameNodeInfo::Safemode`, "hdfsd:service=NameNode,name=Failover::NameNodeId"];
const STATES = { active: "good", standby: "idle", observer: "idle" };

// Fills the head, and returns its beans with those in `names`. NameNodeStatus is missing while the image is loaded.
export async function loadHead(title, ...names) {
  const found = Object.assign({}, ...await Promise.all([...HEAD, ...names].map((name) => beans(name))));
  message("warn", !found.NameNodeStatus && "This NameNode is still loading its image.", "loading");
  if (!found.NameNodeStatus) {
    head(title, location.host, state("warn", "loading"));
    return found;
  }
  const { State: name, HostAndPort: address } = found.NameNodeStatus;
  head(title, address, state(STATES[name] ?? "warn", name), " ", Boolean(found.NameNodeInfo.Safemode) && state("warn", "safe mode"));
  // This asks other daemons, which may take seconds, so the page does not wait for it.
  learnNameNodes(name === "active", found.Failover?.NameNodeId).then(() => show("active", name !== "active" && activeLink()));
  return found;
}
