// How all pages word a failed request, and where they send a reader whose NameNode can't help.

import { element } from "/static/page.js";
import { json, oneAtATime, Unanswered } from "/static/requests.js";

let known = []; // The NameNodes as this one last reported them. Only the pages of a NameNode ask for them.
let hasOthers = true;

// Returns all NameNodes with their states, or an empty list without HA.
export const askNameNodes = oneAtATime(async () => {
  try {
    if (hasOthers) known = (await json("/namenodes", { limitMs: 20_000 })).namenodes;
  } catch (error) {
    if (error.status !== 404) throw error;
    hasOthers = false;
  }
  return known;
});

// The reader may know this NameNode under another name than the configuration does, so its id counts too.
let ownId = null;
const others = () => known.filter((node) => node.page !== location.origin && node.id !== ownId);

// Learns the other NameNodes while this one still answers. Only one that is not active needs their present states.
export async function learnNameNodes(isActive, id = null) {
  ownId = id ?? ownId;
  if (!isActive || known.length === 0 || others().some((node) => node.state === "active")) await askNameNodes().catch(() => {});
}

const linkTo = (node, text) => element("a", { href: `${node.page}${location.pathname}${location.hash}` }, text);

// Returns a link to the same page of the active NameNode, if that is another one.
export function activeLink() {
  const active = others().find((node) => node.state === "active");
  return active ? linkTo(active, `Open the active NameNode, ${active.id}`) : null;
}

// A silent NameNode can't tell its successor. Each of the others links to the active one if it is not that itself.
function successors() {
  return activeLink() ?? (others().length > 0 && [
    "Another NameNode may have taken over:", others().map((node) => [" ", linkTo(node, `Open ${node.id}`)]),
  ]);
}

export const sentence = (text) => text.replace(/\.?\s*$/, ".");

// Describes an error in sentences, with a link to another NameNode where that helps.
export function explained(error) {
  if (error.exception === "StandbyException") {
    const why = error.message.includes("startup") ? "This NameNode is still starting." : "This NameNode is not the active one.";
    return [why, " ", successors()];
  }
  return [sentence(error.message), " ", error instanceof Unanswered && error.isOwn && successors()];
}
