"""Adapter. The property test of restores. A seed draws a history, accidents and restores, and each
restore is judged after every change that it makes. Read `rules` next.

A seed fixes all choices, but not the order in which the threads of a restore make their calls.
"""

from __future__ import annotations

import os
import random
import shlex
from contextlib import closing
from pathlib import Path
from unittest.mock import patch

from hdfsd.client.fs.filesystems import HdfsFileSystem
from tests.support.real.trees import root_of
from tests.support.restores.commands import Command, Interruption
from tests.support.restores.model import USERS, Tree, is_within
from tests.support.restores.rules import Judge, places_in
from tests.support.restores.stories import Story
from tests.support.restores.wishes import EXACT, Part, Wish, draw_wish

SETTINGS = {
    "hadoop.user.group.static.mapping.overrides": ";".join(
        f"{user}={','.join(groups)}" for user, groups in USERS.items()
    ),
    "dfs.namenode.fs-limits.min-block-size": "0",
    "dfs.client.block.write.locateFollowingBlock.initial.delay.ms": "2",
    "dfs.client.block.write.locateFollowingBlock.retries": "30",
}
"""The keys that the cluster needs. The last two shorten the wait for a DataNode's report."""


def run_seed(conf: Path, seed: int) -> None:
    """Raises AssertionError with the story if a restore breaks a rule."""
    with root_of(conf) as root, patch.dict(os.environ, HADOOP_CONF_DIR=str(conf)):
        dice = random.Random(seed)
        with closing(Story(root.hdfs, f"/seed{seed}", dice)) as story:
            _play(story, root.hdfs, dice)


def _play(story: Story, superuser: HdfsFileSystem, dice: random.Random) -> None:
    story.begin()
    users = [superuser.user, story.users[0], dice.choice(story.users)]
    for _ in range(dice.randint(1, 3)):
        story.change(dice.randint(1, 3))
        if dice.random() < 0.25:
            story.take_snapshot()
        live = story.survey.whole(story.top)
        wish = draw_wish(dice, users, story.versions, live, story.root)
        _restore(story, wish, live, Interruption.draw(dice) if dice.random() < 0.6 else None)

    # Whatever has happened, the superuser can bring any version back.
    story.close()
    version = dice.choice(story.versions)
    parts = (Part(story.root, story.root, version),)
    wish = Wish(superuser.user, (story.root,), parts, EXACT, version.name)
    interruption = Interruption.draw(dice) if dice.random() < 0.3 else None
    _restore(story, wish, story.survey.whole(story.top), interruption)


def _restore(story: Story, wish: Wish, start: Tree, interruption: Interruption | None) -> None:
    """Runs a command, and repeats it if it was interrupted."""
    survey, said = story.survey, ""

    def tops(output: str) -> set[str]:
        outside = (place for place in places_in(output) if not is_within(place, story.top))
        return {story.top, *filter(survey.exists, outside)}

    def watch(output: str) -> None:
        output = said + output
        judge.after_change(survey.quick(*tops(output)), output)

    judge = Judge(wish, story.versions, start, lambda part: survey.as_shown(story.root, part))
    while True:
        command = Command(watch, interruption)
        code, output = command.run(wish.user, wish.words())
        ending = f"after {interruption}" if command.was_interrupted else "undisturbed"
        story.log.append(f"{wish.user}: restore {shlex.join(wish.words())}")
        story.log.append(f"{output}exit code {code}, {ending}")
        said += output
        now = survey.whole(*tops(said))
        judge.after_run(now, said)
        if code == 0 or not command.was_interrupted:
            judge.after_exit(start, now, code, output)
        if not command.was_interrupted:
            judge.after_undisturbed_run(start, code)
        assert not judge.violations, "\n".join([*judge.violations, "", *story.log])
        if not command.was_interrupted:
            return
        start, interruption = now, None
