// The balancer's page: its progress in each block pool.

import { panel, showErrors } from "/static/daemon.js";
import { bytes, count, element, facts, show, state } from "/static/page.js";
import { every, head } from "/static/refresh.js";
import { beans } from "/static/requests.js";

async function load() {
  const found = await beans("*:service=Balancer,*");
  const pools = Object.values(found).filter((bean) => bean["tag.BlockPoolID"]);
  head("Balancer", location.host, state("good", pools.some((pool) => pool.IterateRunning) ? "moving blocks" : "waiting"));
  show("overview", element("div", { class: "panels" },
    panel("Balancer", facts(["Version", found.BalancerInfo.Version])),
    pools.map((pool) => panel("Block pool", facts(
      ["Id", pool["tag.BlockPoolID"]],
      ["Moved in this run", bytes(pool.BytesMovedInCurrentRun)],
      ["Left when the iteration began", bytes(pool.BytesLeftToMove)],
      ["DataNodes that are too full", count(pool.NumOfOverUtilizedNodes)],
      ["DataNodes that are too empty", count(pool.NumOfUnderUtilizedNodes)],
    )))));
  await showErrors();
}

every(5000, load);
