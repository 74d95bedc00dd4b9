// Complaints about a page: sideways scrolling, wide tables on a phone, low contrast, texts over each other, controls without names.
() => {
  const found = [];
  const name = (element) => `${element.tagName.toLowerCase()} ${JSON.stringify(element.textContent.trim().slice(0, 40))}`;
  if (document.documentElement.scrollWidth > innerWidth) {
    const wide = [...document.querySelectorAll("main *, header *")].filter((each) =>
      each.getBoundingClientRect().right > innerWidth + 1 && !each.closest(".scroll, .unseen"));
    found.push(`the page scrolls sideways because of ${wide.slice(0, 3).map(name).join(", ")}`);
  }
  for (const each of innerWidth < 600 ? document.querySelectorAll(".scroll") : []) {
    if (each.scrollWidth > each.clientWidth + 1) found.push(`the table ${name(each)} is wider than a phone`);
  }
  const rgb = (text) => (text.match(/[\d.]+/g) ?? [0, 0, 0, 0]).map(Number);
  const light = ([r, g, b]) => {
    const [x, y, z] = [r, g, b].map((v) => v / 255).map((v) => (v <= 0.03928 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4));
    return 0.2126 * x + 0.7152 * y + 0.0722 * z;
  };
  const back = (element) => {
    for (let each = element; each; each = each.parentElement) {
      const colour = rgb(getComputedStyle(each).backgroundColor);
      if (colour.length < 4 || colour[3] > 0.99) return colour;
    }
    return [255, 255, 255];
  };
  const shown = [...document.querySelectorAll("body *")].filter((each) =>
    each.childElementCount === 0 && each.textContent.trim() && !each.closest("svg, .unseen, .skip, noscript, script, option, :disabled")
    && each.checkVisibility({ visibilityProperty: true }));
  const boxes = [];
  for (const each of shown) {
    const [one, other] = [light(rgb(getComputedStyle(each).color)), light(back(each))];
    const ratio = (Math.max(one, other) + 0.05) / (Math.min(one, other) + 0.05);
    if (ratio < 4.5) found.push(`the contrast of ${name(each)} is ${ratio.toFixed(2)}`);
    const range = document.createRange();
    range.selectNodeContents(each);
    const { left, right, top, bottom } = range.getBoundingClientRect();
    const box = { each, left, right, top, bottom };
    // What has been scrolled away covers nothing.
    for (let outer = each.closest(".scroll, pre, dialog"); outer; outer = outer.parentElement.closest(".scroll, pre, dialog")) {
      const clip = outer.getBoundingClientRect();
      [box.left, box.top] = [Math.max(box.left, clip.left), Math.max(box.top, clip.top)];
      [box.right, box.bottom] = [Math.min(box.right, clip.right), Math.min(box.bottom, clip.bottom)];
    }
    if (box.right > box.left && box.bottom > box.top) boxes.push(box);
  }
  boxes.forEach((a, index) => boxes.slice(index + 1).forEach((b) => {
    const width = Math.min(a.right, b.right) - Math.max(a.left, b.left);
    const height = Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top);
    if (width > 2 && height > 3 && !a.each.closest("dialog") === !b.each.closest("dialog")) found.push(`${name(a.each)} overlaps ${name(b.each)}`);
  }));
  for (const each of document.querySelectorAll("button, a, input, select")) {
    const label = each.textContent.trim() || each.getAttribute("aria-label") || each.labels?.[0]?.textContent.trim() || each.title;
    if (!label && each.checkVisibility()) found.push(`a ${each.tagName.toLowerCase()} has no name`);
  }
  return found;
}
