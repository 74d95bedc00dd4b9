// The treemap of the tab "Usage": two levels of directories, laid out by d3-hierarchy.

import { svg } from "/static/page.js";

const HEADING = 20; // The height of the strip with the name of a directory that shows its children.
const CELL_MIN = 3;
const LETTER = 7.5; // The usual width of a character of a label.

// Returns the boxes inside a directory: its subdirectories, and one for everything else.
function parts(directory, measure, levels) {
  const children = directory.children.filter((child) => child[measure] > 0);
  const boxes = children.map((child) => {
    const inner = levels > 1 && child.children.length > 0 ? parts(child, measure, levels - 1) : [];
    return { directory: child, children: inner, value: inner.length > 0 ? 0 : child[measure] };
  });
  const rest = remainder(directory, children);
  return rest[measure] > 0 ? [...boxes, { directory: rest, value: rest[measure] }] : boxes;
}

// Returns the figures of a directory without those of some children. A renamed file that a snapshot
// holds counts in two children but once in their parent, so a difference can be negative.
function remainder(directory, children) {
  const left = (value) => Math.max(0, children.reduce((sum, child) => sum - value(child), value(directory)));
  const keys = ["files", "bytes", "disk_bytes", "small_files", "snapshot_files"];
  return {
    ...Object.fromEntries(keys.map((key) => [key, left((one) => one[key])])),
    disk_bytes_by_age: directory.disk_bytes_by_age.map((_, age) => left((one) => one.disk_bytes_by_age[age])),
    name: children.length > 0 ? "(other)" : "(files)", path: directory.path, isRest: true,
  };
}

// Draws a directory.
//   measure   the figure that the areas show
//   shade     returns the class that colours a directory
//   describe  returns the lines of a directory's label; the first is its name
//   open      is called with a directory that the reader has chosen
export function treemap(directory, { width, height, measure, shade, describe, open }) {
  const root = d3.hierarchy({ children: parts(directory, measure, 2) })
    .sum((box) => box.value ?? 0)
    .sort((a, b) => b.value - a.value);
  d3.treemap().size([width, height]).round(true).paddingInner(2)
    .paddingOuter((box) => (box.depth > 0 ? 2 : 0))
    .paddingTop((box) => (box.depth > 0 ? Math.min(HEADING, (box.y1 - box.y0) / 3) : 0))(root);
  const cell = (box) => {
    const { directory: shown } = box.data;
    const [wide, high] = [box.x1 - box.x0, box.y1 - box.y0];
    const lines = describe(shown);
    const [name, ...figures] = lines;
    // A name may be cut off, but half a number would mislead.
    const fits = (text) => text.length * LETTER < wide - 5;
    const heading = `${name}  ${figures[0]}`;
    const labels = box.children ? [fits(heading) ? heading : name] : [name, ...figures.filter(fits)];
    const room = wide < 30 ? 0 : Math.floor((box.children ? high / 3 + 2 : high) / 16);
    // An inner svg element cuts off the text that does not fit.
    const drawn = svg(
      "svg", { x: box.x0, y: box.y0, width: wide, height: high, class: box.children ? "frame" : shade(shown) },
      svg("title", {}, [shown.isRest ? `${shown.path} ${shown.name}` : shown.path, ...figures].join("\n")),
      svg("rect", { width: wide, height: high, rx: 2 }),
      labels.slice(0, room).map((line, index) => svg("text", { x: 5, y: 14 + 15 * index }, line)),
    );
    const target = shown.isRest ? box.parent.data.directory : shown;
    const choose = (event) => {
      event.preventDefault();
      open(target);
    };
    return target ? svg("a", { href: "#tab-usage", onclick: choose, "aria-label": target.path }, drawn) : drawn;
  };
  const visible = root.descendants().slice(1).filter((box) => Math.min(box.x1 - box.x0, box.y1 - box.y0) >= CELL_MIN);
  return svg("svg", { class: "treemap", width, height, role: "group", "aria-label": `Treemap of ${directory.path}` }, visible.map(cell));
}
