"""Hadoop's NameNode and ours reply to image uploads in the same way, and refuse before the body.

First both get the same requests on the same directories. Then a standby of each implementation
saves an image every second, next to an active of the other one that accepts none.
"""

from __future__ import annotations

import os
import re
import time
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.base.ids import TxId
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop, NewHadoop, all_of
from tests.interop.mixed_clusters.image_uploads import Answer, Upload, put
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(900)]

BODY = b"not an image, but nobody looks inside" * 4000
BIG_BODY = BODY * 200
"""More than the buffers of a connection hold: without `Expect`, the sender is still sending."""
EXPECT = {"Expect": "100-continue"}
TWO_HOURS = 7200
EAGER = {
    "dfs.namenode.checkpoint.period": "2s",
    "dfs.namenode.checkpoint.check.period": "1s",
    "dfs.ha.log-roll.period": "1s",
}
"""Settings of the standby; the active keeps Hadoop's period of an hour."""


class Pair(MixedCluster):
    """nn1 is active, nn2 is standby."""

    def __init__(self, hadoop: Hadoop) -> None:
        kinds = all_of(HDFSD, datanodes=0)
        super().__init__(hadoop, kinds, {"dfs.namenode.num.checkpoints.retained": "50"})

    @contextmanager
    def running(
        self, active: str, standby: str, *, image_age_s: int, eager: bool = False
    ) -> Iterator[None]:
        """Runs both NameNodes. nn1 has only its first image, which is `image_age_s` old."""
        for path in self.current("nn1").glob("fsimage_*"):
            if str(path).removesuffix(".md5").endswith(f"_{0:019d}"):
                os.utime(path, (time.time() - image_age_s,) * 2)
            else:
                path.unlink()
        self.own_settings["nn2"] = EAGER if eager else {}
        self.kind_of |= {"nn1": active, "nn2": standby}
        try:
            self.start("nn1")  # The standby must not begin an upload before it listens.
            self.start("nn2")
            self.activate("nn1")
            yield
        finally:
            self.kill("nn1", "nn2")

    def http(self, name: str) -> int:
        return self.ports[name]["http"]

    def first_image(self, txid: int) -> bytes:
        """The first image, saved as one of transaction `txid`: ours deletes any that can't be
        loaded, at a time of its own."""
        (path,) = self.current("nn1").glob(f"fsimage_{0:019d}")
        namespace = Namespace(Limits(), Permission("", "", 0), 0)
        header = load(path.read_bytes(), namespace, str(path))
        return b"".join(save(namespace, ImageHeader(header.namespace_id, TxId(txid))))

    def query(self, txid: int, body: bytes = BODY, **changes: str) -> dict[str, str]:
        version = (self.current("nn1") / "VERSION").read_text()
        names = ("layoutVersion", "namespaceID", "cTime", "clusterID")
        found = [re.search(rf"^{name}=(.*)$", version, re.M) for name in names]
        return {
            "txid": str(txid),
            "storageInfo": ":".join(match[1] for match in found if match),
            "File-Length": str(len(body)),
            "imageFile": "IMAGE",
            **changes,
        }


@pytest.fixture(scope="module")
def pair(new_hadoop: NewHadoop) -> Iterator[Pair]:
    with Pair(new_hadoop()) as made:
        made.launch_all()
        made.wait_until_serving("nn2")
        made.kill("nn1", "nn2")
        yield made


def asked_for(pair: Pair) -> dict[str, Answer]:
    """The replies of nn1 (active) and nn2 (standby) to a fixed series of uploads."""
    active, standby = pair.http("nn1"), pair.http("nn2")
    query, image = pair.query, pair.first_image(5_000_000)
    answers = {
        "the image is there": put(active, query(0), BODY),
        "foreign": put(active, query(9, storageInfo="-67:1:2:CID-other"), BODY),
        "no length": put(active, query(9, **{"File-Length": "0"}), BODY),
        "no transaction": put(active, query(-1), BODY),
        "no such kind": put(active, query(9, imageFile="NO"), BODY),
        "a standby": put(standby, query(9), BODY),
        "a standby, not asked": put(standby, query(9), BODY, ask=False),
        "wrong length": put(active, query(900_000, **{"File-Length": "99"}), BODY),
        "the first": put(active, query(5_000_000, image), image),
        "soon after": put(active, query(5_000_007), BODY),
        "soon after, not asked": put(active, query(5_000_008, BIG_BODY), BIG_BODY, ask=False),
        "soon, but far ahead": put(
            active, query(7_000_000), BODY, headers={"X-Hdfsd-Resume": "ask"}
        ),
    }
    first = Upload(active, query(9_000_000), BODY, EXPECT)
    assert first.was_asked_for_body()
    first.send(BODY[:1000])
    for name, txid in (("the same at once", 9_000_000), ("an older one at once", 8_000_000)):
        answers[name] = put(active, query(txid), BODY)
    first.send(BODY[1000:])
    answers["the one before"] = first.answer(asked_for_body=True)
    return answers


def comparable(answer: Answer) -> tuple[int, str, bool]:
    """The reply without varying numbers and Java's stack trace."""
    text = re.sub(
        r"previous checkpoint is \d+ expecting", "previous checkpoint is N expecting", answer.text
    )
    if answer.status == 200:
        text = ""
    if answer.status == 410:
        text = text[: len("PutImage failed.")]
    return answer.status, text, answer.asked_for_body


def test_both_give_the_same_answers(pair: Pair) -> None:
    with pair.running(HADOOP, HADOOP, image_age_s=TWO_HOURS):
        theirs = asked_for(pair)
    with pair.running(HDFSD, HDFSD, image_age_s=TWO_HOURS):
        ours = asked_for(pair)
    assert {name: comparable(answer) for name, answer in ours.items()} == {
        name: comparable(answer) for name, answer in theirs.items()
    }
    statuses = {name: answer.status for name, answer in ours.items()}
    assert statuses["soon after, not asked"] == statuses["soon after"] == 409
    assert [name for name, answer in ours.items() if answer.asked_for_body] == [
        "wrong length",
        "the first",
        "soon, but far ahead",
        "the one before",
    ]


def test_an_upload_to_ours_that_broke_off_goes_on(pair: Pair) -> None:
    with pair.running(HDFSD, HDFSD, image_age_s=TWO_HOURS):
        port, query = pair.http("nn1"), pair.query(6_000_000, BIG_BODY)
        first = Upload(port, query, BIG_BODY, EXPECT)
        assert first.was_asked_for_body()
        first.send(BIG_BODY[: len(BIG_BODY) // 2])
        first.close()
        answer = Answer(0, "", False)

        def seen_to_be_cut() -> bool:
            nonlocal answer
            answer = put(port, query, BIG_BODY, headers={"X-Hdfsd-Resume": "ask"})
            return answer.status != 409

        wait_for("the cut", seen_to_be_cut)
        assert (answer.status, answer.asked_for_body) == (308, False)
        assert 0 < answer.offset <= len(BIG_BODY) // 2
        resumed = {**EXPECT, "X-Hdfsd-Offset": str(answer.offset)}
        rest = Upload(port, query, BIG_BODY, resumed, answer.offset)
        assert rest.was_asked_for_body()
        rest.send(BIG_BODY[answer.offset :])
        assert rest.answer(asked_for_body=True).status == 200
    assert (pair.current("nn1") / f"fsimage_{6_000_000:019d}").read_bytes() == BIG_BODY


def until_saved(pair: Pair, count: int) -> None:
    """Creates transactions until nn2 has saved `count` more images."""
    before = len(pair.images("nn2"))

    def saved() -> bool:
        pair.shell.must("dfs", "-mkdir", "-p", f"/{time.monotonic_ns()}")
        return len(pair.images("nn2")) >= before + count

    wait_for(f"{count} more images of nn2", saved, 300)


def test_our_standby_hears_hadoops_refusals(pair: Pair) -> None:
    with pair.running(HADOOP, HDFSD, image_age_s=0, eager=True):
        until_saved(pair, 4)
        told = pair.log("nn2")
    assert pair.images("nn1").keys() == {0}
    refusal = f"not needed by 127.0.0.1:{pair.http('nn1')}: Rejecting a fsimage due to small time"
    assert told.count(refusal) >= 2
    assert "not uploaded to" not in told


def test_hadoops_standby_hears_ours(pair: Pair) -> None:
    with pair.running(HDFSD, HADOOP, image_age_s=0, eager=True):
        until_saved(pair, 4)
        told = pair.log("nn2")
    assert pair.images("nn1").keys() == {0}
    rejected = "Image upload rejected by the other NameNode: OLD_TRANSACTION_ID_FAILURE"
    assert told.count(rejected) >= 2
    assert "Exception in doCheckpoint" not in told
