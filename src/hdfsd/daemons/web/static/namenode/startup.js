// The start-up tab of a NameNode's page: the phases of the start, with percentages.

import { panel } from "/static/daemon.js";
import { bytes, count, duration, element, facts, meter, show, state, table } from "/static/page.js";
import { json } from "/static/requests.js";

const STATUS = { PENDING: ["idle", "waiting"], RUNNING: ["warn", "running"], COMPLETE: ["good", "complete"] };
const share = (value) => `${Math.floor(value * 100)} %`;

export async function showStartup() {
  const found = await json("/startupProgress");
  const steps = (phase) => phase.steps.map((step) => element("div", {},
    `${step.desc}: ${count(step.count)}${step.total ? ` of ${count(step.total)}` : ""}`));
  show("startup", panel(
    "Start-up",
    meter(found.percentComplete, 1, share(found.percentComplete), { limit: 2 }),
    facts(["Time", duration(found.elapsedTime)]),
    table("Phases of the start", [
      { title: "Phase", cell: (phase) => phase.desc, tight: true },
      { title: "State", cell: (phase) => state(...STATUS[phase.status]) },
      { title: "Time", cell: (phase) => duration(phase.elapsedTime), number: true },
      { title: "Complete", cell: (phase) => meter(phase.percentComplete, 1, share(phase.percentComplete), { limit: 2 }) },
      { title: "Details", cell: (phase) => [phase.file && element("div", {}, `${phase.file} (${bytes(phase.size ?? 0)})`), steps(phase)], long: true },
    ], found.phases, { caption: false }),
  ));
}
