"""Random histories with snapshots, whose files also differ in their policies and attributes."""

from __future__ import annotations

from dataclasses import replace

from hdfsd.journal.editlog import ops
from tests.support.random_snapshots import Walk

ACL = tuple(
    ops.AclEntry(kind, 0, 5, name)
    for kind, name in ((0, None), (0, "bob"), (1, None), (2, None), (3, None))
)


class VariedWalk(Walk):
    def __init__(self, seed: int) -> None:
        self.is_striped = seed % 3 == 0
        super().__init__(seed)

    def apply(self, op: ops.EditOp) -> None:
        if self.is_striped and isinstance(op, ops.AddOp):
            op = replace(op, erasure_coding_policy_id=1)
        super().apply(op)

    def step(self) -> None:
        super().step()
        self.dice.choice((self.step_create, self.step_attribute, self.step_chmod))()

    def step_attribute(self) -> None:
        if (path := self.draw(files=True, directories=True)) is not None:
            changes: list[ops.EditOp] = [
                ops.SetStoragePolicyOp(path, self.dice.choice((2, 7, 10, 12))),
                ops.SetXAttrOp(path, (ops.XAttr(ops.XATTR_USER, "a", path.encode()),)),
                ops.SetAclOp(path, ACL),
            ]
            self.apply(self.dice.choice(changes))
