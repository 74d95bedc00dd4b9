"""Driver. The name directories of a CheckpointNode or BackupNode.

They have the layout of a NameNode's, so a NameNode can be started on them.
"""

from __future__ import annotations

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.ids import NamespaceInfo
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.namenode.secondary.signature import check_namespace
from hdfsd.namenode.secondary.storage import CheckpointStorage


class NodeStorage(CheckpointStorage):
    KIND = "name directory"
    IMAGES_KEY = "dfs.namenode.name.dir"
    EDITS_KEY = "dfs.namenode.edits.dir"
    REMEDY = "Restart this node once it works again"

    @classmethod
    def of(cls, settings: NameNodeSettings, ports: ProcessPorts) -> NodeStorage:
        return cls(
            disk=ports.disk,
            clock=ports.clock,
            image_dirs=settings.name_dirs,
            edits_dirs=settings.edits_dirs,
        )

    def check(self, theirs: NamespaceInfo) -> None:
        """Raises WrongNameNode if the directories hold a namespace other than the NameNode's."""
        remedy = f"set another {self.IMAGES_KEY}, or empty these directories"
        check_namespace(self.namespace, theirs, ", ".join(self.all_dirs), remedy)
