"""Core. Entries of a directory as WebHDFS's JSON, straight from the namespace.

Building and reading a message for each entry takes most of the time of a LISTSTATUS. The texts
equal those of web.webhdfs.json_status.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from json.encoder import encode_basestring

from hdfsd.daemons.web.webhdfs.json_status import Status, file_status, file_status_text
from hdfsd.daemons.web.webhdfs.steps import Page
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.state import attributes
from hdfsd.namenode.namespace.state.tables.inode import FILE, SYMLINK
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.integers import saturated

CHANGING = {
    "accessTime": "%d",
    "childrenNum": "%d",
    "fileId": "%d",
    "length": "%d",
    "modificationTime": "%d",
    "pathSuffix": "%s",
}
"""The members that differ from file to file, in their order, each with its format."""
FORMS_MAX = 4096


class ListingRows:
    """A formatter of listings that caches one template for entries with the same owner, mode,
    layout and storage policy."""

    def __init__(self, namespace: Namespace) -> None:
        self.namespace = namespace
        self._forms: dict[tuple[int, int, int], str] = {}

    def page(self, who: Principal, path: str, after: bytes) -> Page | None:
        """Returns a page of a listing, or None unless the path names a directory inode."""
        listed = query.listed_rows(self.namespace, who, path, after)
        if listed is None:
            return None
        rows = listed.rows
        last = self.namespace.names[rows[-1]] if rows else b""
        return Page(self._texts(rows, listed.policy_id), listed.remaining, last)

    def _texts(self, rows: Sequence[int], directory_policy: int) -> list[str]:
        ns, forms = self.namespace, self._forms
        names, kinds, perms, children = ns.names, ns.kinds, ns.perms, ns.children.rows
        ids, atimes, mtimes = ns.ids, ns.atimes, ns.mtimes
        policies, snapshottable = ns.directory_policies, ns.snapshots.directories
        acls = ns.acls or ()
        marked = bool(acls) or bool(snapshottable)
        texts = []
        for row in rows:
            kind = kinds[row]
            if kind == SYMLINK or (marked and (row in acls or row in snapshottable)):
                texts.append(self._rare(row, directory_policy))
                continue
            length = below = 0
            if kind == FILE:
                key = (perms[row], ns.layout_of[row], directory_policy)
                length = saturated(ns.blocks.length(row))
            else:
                policy = (policies and policies.get(row)) or directory_policy
                key = (perms[row], -1, policy)
                if row in children:
                    below = len(children[row])
            form = forms.get(key) or self._new_form(key, row, directory_policy)
            name = encode_basestring(names[row].decode("utf-8", "replace"))
            texts.append(form % (atimes[row], below, ids[row], length, mtimes[row], name))
        return texts

    def _status(self, row: int, directory_policy: int) -> Status:
        policy = attributes.own_policy(self.namespace, row) or directory_policy
        return query.unnamed_status(self.namespace, row, policy)

    def _rare(self, row: int, directory_policy: int) -> str:
        status = self._status(row, directory_policy)
        status.path = self.namespace.names[row]
        return file_status_text(status)

    def _new_form(self, key: tuple[int, int, int], row: int, directory_policy: int) -> str:
        shown = file_status(self._status(row, directory_policy))
        members = [
            f'"{name}":'
            + (CHANGING.get(name) or json.dumps(value, ensure_ascii=False).replace("%", "%%"))
            for name, value in sorted(shown.items())
        ]
        if len(self._forms) >= FORMS_MAX:
            self._forms.clear()
        form = self._forms[key] = f"{{{','.join(members)}}}"
        return form
