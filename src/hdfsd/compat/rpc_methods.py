"""Adapter. Former tables of RPC methods, which the rows of wire.methods have replaced."""

from __future__ import annotations

from hdfsd.wire.methods import CLIENT, NAMENODE, Category
from hdfsd.wire.services import declared_methods

UNCHECKED_CLIENT_METHODS = frozenset(
    name for name, facts in CLIENT.items() if facts.category is Category.UNCHECKED
)
NAMENODE_METHODS = {name: facts.category for name, facts in NAMENODE.items()}
ANSWERED_AT_ONCE = frozenset(m for m in declared_methods() if not m.facts.waits_for_journal)
