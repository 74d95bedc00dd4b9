"""Converts images to XML and back, also after an editor or a mistake has changed the text."""

from __future__ import annotations

import re
from contextlib import suppress

from hdfsd.base.errors import ConfigError, CorruptData, NotBuilt
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.image.viewer import from_xml, to_xml
from simulator.ports.randomness import SimDice
from tests.campaigns.images.loads import SINGLE_RECORDS, loaded
from tests.campaigns.images.namespaces import Sample
from tests.support.contradictions import view_of

MISTAKES = 6
VALUES = (
    *("", "x", "0", "-1", "7", "9" * 19, "a:b:9", "user:a", "\\d800;", "a\nb", "<unknown/>"),
    "<a>" * 40 + "</a>" * 40,
)
_TAG = re.compile(r"<([\w-]+)>")


def xml_of(reader: ImageReader) -> str:
    return "".join(to_xml.document(reader))


def _image_of(text: str, dice: SimDice) -> bytes:
    data, size = text.encode(), dice.pick((200, 4096, 1 << 16))
    pieces = (data[at : at + size] for at in range(0, len(data), size))
    return b"".join(from_xml.image(pieces, "document"))


def check(sample: Sample, dice: SimDice) -> None:
    text = xml_of(ImageReader(sample.image, "image"))
    # A line break in a name would be ambiguous after a change of the line ends.
    has_breaks = "\r" in text or re.search(r"[^>\n]\n", text)
    line_end = "\n" if has_breaks else dice.pick(("\n", "\r\n", "\r"))
    image = _image_of(text.replace("\n", line_end), dice)
    assert xml_of(ImageReader(image, "image")) == text
    assert view_of(loaded(image, SINGLE_RECORDS)) == view_of(sample.ns)
    for _ in range(MISTAKES):
        try:
            image = _image_of(_with_mistake(text, dice).replace("\n", line_end), dice)
        except (CorruptData, ConfigError) as error:
            assert re.match(r"document: line \d+: ", str(error)), error  # noqa: PT017
            continue
        with suppress(CorruptData, NotBuilt):
            loaded(image, SINGLE_RECORDS, lambda _: None)


def _with_mistake(text: str, dice: SimDice) -> str:
    """Changes one element. All tags are equally likely, however often they occur."""
    tag = dice.pick(sorted(set(_TAG.findall(text))))
    found = dice.pick(list(re.finditer(f"<{tag}>(.*?)</{tag}>", text, re.DOTALL)))
    element, before, after = found[0], text[: found.start()], text[found.end() :]
    choices = (
        *[f"{before}<{tag}>{dice.pick(VALUES)}</{tag}>{after}"] * 4,
        *[before + after] * 2,
        before + element + element + after,
        f"{before}<other>{found[1]}</other>{after}",
        f"{before}{element}{dice.pick(VALUES)}{after}",
        dice.pick(
            (
                before,
                before + _TAG.sub(lambda first: first[0] + element, after, count=1),
                text.replace("<fsimage>", dice.pick(("<!DOCTYPE a><fsimage>", "<edits>"))),
                re.sub(r"<(version|NameSection)>.*?</\1>", "", text, count=dice.pick((1, 2))),
                re.sub(r"<NameSection>.*?</NameSection>", "", text),
            )
        ),
    )
    return dice.pick(choices)
