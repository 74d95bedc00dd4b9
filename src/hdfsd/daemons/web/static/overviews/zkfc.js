// The failover controller's page: the health of its NameNode, the holder of the lock, and recent events.

import { fromNow, entries, panel, showErrors, when } from "/static/daemon.js";
import { duration, element, facts, message, show, state, time } from "/static/page.js";
import { every, head } from "/static/refresh.js";
import { beans } from "/static/requests.js";

const ELECTION = { ACTIVE: ["good", "active"], STANDBY: ["idle", "standby"], OUT: ["warn", "not in the election"], FAILED: ["bad", "failed"] };
const HEALTH = {
  SERVICE_HEALTHY: ["good", "healthy"], SERVICE_UNHEALTHY: ["bad", "unhealthy"],
  SERVICE_NOT_RESPONDING: ["bad", "does not answer"], INITIALIZING: ["warn", "starting"],
};

async function load() {
  const { Failover: found } = await beans("hdfsd:service=FailoverController,*");
  const election = ELECTION[found.ElectionState] ?? ["warn", found.ElectionMeans];
  const health = HEALTH[found.Health] ?? ["warn", found.Health];
  head("Failover controller", `of ${found.NameNodeId} at ${found.NameNodeAddress}`, found.LockError ? state("bad", "no lock service") : state(...election), " ",
    health[0] !== "good" && state(health[0], `NameNode ${health[1]}`));
  message("bad", found.LockError
    ? `No connection to the election (${found.LockService}): ${found.LockError}\nNo other NameNode can take over until there is one.`
    : found.LockRefusal ? `This NameNode could not take over: ${found.LockRefusal}` : "", "lock");
  show(
    "overview",
    element(
      "div",
      { class: "panels" },
      panel("Election", facts(
        ["State", found.ElectionMeans],
        ["Since", since(found.ElectionSince)],
        ["Cause", found.ElectionReason],
        ["Lock", lock(found)],
        ["Lock service", found.LockService],
        ["Waiting because", found.Waits],
        ["Rejoins the election", found.HoldMs > 0 && `in ${duration(found.HoldMs)}`],
        ["May be elected", found.Eligible ? "yes" : "no: hdfsd.ha.election.eligible is false"],
      )),
      panel("NameNode", facts(
        ["Health", state(...health)],
        ["Since", since(found.HealthSince)],
        ["Cause", found.HealthReason],
        ["Heartbeat", found.NameNodeIsMute ? state("bad", "missing") : "arrives, or is not used"],
      )),
      panel("Controller", facts(
        ["Version", found.Version],
        ["Started", time(found.StartTime)],
        ["Nameservice", found.Nameservice],
        ["Fencing", found.FencingMethods.join(", ")],
      )),
    ),
    panel("Failovers to this NameNode", entries([...found.Failovers].reverse(), failover)),
    panel("Events", entries([...found.News].reverse(), (row) => element("div", { class: "line" }, when(row.wall_ms), element("span", {}, row.what)))),
  );
  await showErrors();
}

function since(milliseconds) {
  return `${time(milliseconds)}, ${fromNow(milliseconds)}`;
}

function lock(found) {
  if (found.LockError) return state("bad", "unknown");
  if (found.LockHolder === null) return state("warn", "free");
  return found.LockIsOurs ? "held by this controller" : `held by ${found.LockHolder}`;
}

function failover(row) {
  return [
    element("div", { class: "line" }, when(row.began_wall_ms), state(...outcome(row)), element("span", {}, `in ${duration(row.millis)}`)),
    element("p", {}, `Cause: ${row.cause}`, row.succeeded === false && row.outcome ? `. ${row.outcome}` : ""),
    element("details", {}, element("summary", {}, `${row.steps.length} steps`), element("ol", {}, row.steps.map((step) => (
      element("li", {}, `${step.step}: ${duration(step.millis)}`, step.detail && ` (${step.detail})`)
    ))), row.namenode_record && element("p", {}, `NameNode: ${row.namenode_record}`)),
  ];
}

function outcome(row) {
  if (row.succeeded === null) return ["warn", "running"];
  return row.succeeded ? ["good", "became active"] : ["bad", "failed"];
}

every(2000, load);
