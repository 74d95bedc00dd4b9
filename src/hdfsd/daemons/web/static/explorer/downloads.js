// Downloads, and the blocks of a file. A browser tells a page nothing about a download, so the page tries the file first.

import { explained } from "/static/failures.js";
import { count, element, message } from "/static/page.js";
import { nameOf } from "/static/explorer/paths.js";
import { Unanswered } from "/static/requests.js";
import { content, contentAddress, read } from "/static/webhdfs.js";

const TRIED_BLOCKS_MAX = 32;

export async function blocksOf(path) {
  return (await read(path, "GET_BLOCK_LOCATIONS")).LocatedBlocks.locatedBlocks;
}

// Returns why the NameNode knows a block to be unreadable, or "". `policy` is that of a striped file.
export function damageOf({ block, locations, isCorrupt }, policy) {
  if (locations.length === 0) return "the block is missing";
  if (!policy) return isCorrupt ? "all replicas are corrupt" : "";
  const needed = Math.min(policy.numDataUnits, Math.ceil(block.numBytes / policy.cellSize));
  return isCorrupt || locations.length < needed ? "too few good units to read it" : "";
}

async function requireReadable(path, policy) {
  const blocks = (await blocksOf(path)).filter(({ block }) => block.numBytes > 0);
  const unreadable = (row, why) => new Error(`The block blk_${row.block.blockId} at byte ${count(row.startOffset)} can't be read: ${why}`);
  const damaged = blocks.find((row) => damageOf(row, policy));
  if (damaged) throw unreadable(damaged, damageOf(damaged, policy));
  // The NameNode learns of lost replicas and dead DataNodes only after a while.
  for (const row of blocks.slice(0, TRIED_BLOCKS_MAX)) {
    await content(path, row.startOffset, 1).catch((error) => {
      throw error instanceof Unanswered && !error.isOwn ? unreadable(row, error.message) : error;
    });
  }
}

async function download(path, status, failed) {
  await requireReadable(path, status.ecPolicyObj);
  // In a frame, an error does not replace the page and end its uploads. Only an error loads a document there.
  const frame = element("iframe", { hidden: true, sandbox: "allow-downloads", src: await contentAddress(path) });
  frame.onload = () => {
    frame.remove();
    failed(new Error("The DataNode has not sent the file"));
  };
  document.body.append(frame);
}

// Builds a button that downloads a file. `report` shows a failure, or removes the last one if it gets nothing.
export function downloadButton(path, status, { kind = "link", report = (text) => message("bad", text, "download") } = {}) {
  const failed = (error) => report([`${nameOf(path)} was not downloaded. `, explained(error)]);
  const start = async ({ currentTarget: button }) => {
    if (button.ariaBusy) return;
    button.ariaBusy = "true";
    report(null);
    await download(path, status, failed).catch(failed);
    button.ariaBusy = null;
  };
  return element("button", { class: kind, type: "button", onclick: start }, "Download");
}
