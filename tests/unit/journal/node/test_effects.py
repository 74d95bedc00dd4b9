"""Every effect is executed by the store, except for the answers."""

from __future__ import annotations

import ast
import inspect
import textwrap
from typing import get_args

from hdfsd.journal.node.effects import Effect, Refuse, Reply
from hdfsd.journal.node.store import JournalStore


def test_the_store_has_a_case_for_every_effect() -> None:
    tree = ast.parse(textwrap.dedent(inspect.getsource(JournalStore._change_files)))
    cases = {node.cls.id for node in ast.walk(tree) if isinstance(node, ast.MatchClass)}
    assert cases == {kind.__name__ for kind in get_args(Effect)} - {Reply.__name__, Refuse.__name__}
