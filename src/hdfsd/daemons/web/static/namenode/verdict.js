// The top of a NameNode's overview: whether the cluster is healthy, or what is wrong and what to do.

import { loginNote } from "/static/daemon.js";
import { count, element, plural, show, state, time } from "/static/page.js";
import { json, Refused } from "/static/requests.js";

const LIMIT_MS = 20_000;
const KINDS = { healthy: "good", warning: "warn", critical: "bad", unknown: "unsure", advice: "idle" };

export async function showVerdict() {
  try {
    show("verdict", banner(await json("/verdict", { limitMs: LIMIT_MS })));
  } catch (error) {
    // A BackupNode has this page too, but makes no checks.
    if (error.status === 404) show("verdict");
    else show("verdict", frame("unknown", "The cluster could not be checked", whyNot(error)));
  }
}

function whyNot(error) {
  if (error.status === 403) return "Only the users in dfs.cluster.administrators may see the verdict.";
  return error instanceof Refused ? error.message : "This NameNode does not answer.";
}

function frame(status, title, summary, ...content) {
  return element("section", { class: `panel verdict ${KINDS[status]}` },
    element("header", { role: "status" }, element("h2", {}, title)), element("p", { class: "muted" }, summary), content);
}

function banner(verdict) {
  const { findings, counts, not_checked: skipped } = verdict;
  const problems = findings.filter((finding) => finding.severity !== "advice");
  const advice = findings.filter((finding) => finding.severity === "advice");
  return frame(
    verdict.status, headline(verdict), scope(verdict),
    problems.map(described),
    verdict.withheld && problems.length > 0 && loginNote(),
    leftOut(counts.critical + counts.warning - problems.length),
    skipped.map((line) => element("div", { class: "finding" }, state("warn", "not checked"), element("p", {}, withCode(capital(line))))),
    advice.length > 0 && element("details", { "data-key": "advice" }, element("summary", {}, plural(counts.advice, "suggestion")),
      advice.map(described), leftOut(counts.advice - advice.length)),
  );
}

function headline({ status, counts, asked }) {
  if (status === "healthy") return "The cluster is healthy";
  if (status === "unknown") return `The cluster could not be checked${Object.keys(asked).length ? " completely" : ""}`;
  const found = [counts.critical && plural(counts.critical, "critical problem"), counts.warning && plural(counts.warning, "warning")];
  return `The cluster has ${found.filter(Boolean).join(" and ")}`;
}

function scope({ asked, checked_wall_ms: checked }) {
  const daemons = Object.entries(asked).filter(([, number]) => number).map(([name, number]) => plural(number, name.replace(/s$/, "")));
  const hour = time(checked).split(" ")[1];
  return daemons.length ? `Checked at ${hour}: ${daemons.join(", ")} and the configuration.` : `The last attempt was at ${hour}.`;
}

function described({ severity, rule, subject, problem, remedy }) {
  return element("div", { class: "finding", title: `Rule: ${rule}` }, state(KINDS[severity], severity), element("div", {},
    element("p", {}, element("strong", {}, subject), ": ", withCode(problem)),
    element("p", { class: "muted" }, "What to do: ", withCode(remedy))));
}

function leftOut(number) {
  return number > 0 && element("p", { class: "finding muted more" }, withCode(`\`hdfsd doctor\` lists ${count(number)} more of the same kinds.`));
}

const capital = (text) => text.replace(/^the /, "The ");

// Shows the parts of a text that are in backticks as commands.
function withCode(text) {
  return text.split("`").map((part, index) => (index % 2 ? element("code", {}, part) : part));
}
