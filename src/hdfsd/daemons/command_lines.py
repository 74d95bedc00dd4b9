"""Data. The options of the daemons. Completion reads them here without importing a daemon."""

from __future__ import annotations

from collections.abc import Mapping

from hdfsd.base.command_syntax import (
    CONFIG,
    SETTING,
    Argument,
    Either,
    Option,
    Source,
    Syntax,
    one_of,
)

SITE = Syntax(CONFIG, SETTING)
"""The options that choose the configuration. Some daemons have no others."""

FORCE, NON_INTERACTIVE = Option("-force"), Option("-nonInteractive")
CLUSTER_ID = Option("-clusterid", Argument("ID"))
SKIP_CHECK = Option("-skipSharedEditsCheck")
FROM = Option("-from", Argument("JOURNAL", Source.LOCAL_FILES))
PREPARING = Syntax(FORCE, NON_INTERACTIVE, CLUSTER_ID, SKIP_CHECK, FROM)
"""The options of all commands that prepare name directories, which share one parser."""
RENAME_RESERVED = Option(
    "-renameReserved", Argument("PAIRS", optional=True), spelling="-renameReserved PAIRS"
)
UPGRADING = Syntax(CLUSTER_ID, RENAME_RESERVED)
ROLLBACK, STARTED = "rollback", "started"

NAMENODE_STARTS: Mapping[str, Syntax] = {
    "-regular": Syntax(description="an ordinary start (default)"),
    "-observer": Syntax(description="starts as an observer, which answers reads"),
    "-upgrade": Syntax(
        *UPGRADING.options.values(),
        description="upgrades the files of an older version first; with HA,\nstarts as active",
    ),
    "-rollingUpgrade": Syntax(
        one_of((ROLLBACK, STARTED)),
        description="first goes back to the beginning of the rolling upgrade;\n"
        "or starts while one is in progress",
    ),
    "-importCheckpoint": Syntax(
        description="first fills lost directories from dfs.namenode.checkpoint.dir"
    ),
}
NAMENODE_COPIES: Mapping[str, Syntax] = {
    "-checkpoint": Syntax(description="a CheckpointNode, which saves its images"),
    "-backup": Syntax(description="a BackupNode, which also follows its edits and answers reads"),
}
NAMENODE_JOBS: Mapping[str, Syntax] = {
    "-format": Syntax(
        CLUSTER_ID, FORCE, NON_INTERACTIVE, description="creates an empty file system"
    ),
    "-bootstrapStandby": Syntax(
        FORCE,
        NON_INTERACTIVE,
        SKIP_CHECK,
        description="copies the newest image of the active NameNode",
    ),
    "-initializeSharedEdits": Syntax(
        FORCE,
        NON_INTERACTIVE,
        FROM,
        description="moves the edits to where dfs.namenode.shared.edits.dir says",
    ),
    "-upgradeOnly": Syntax(
        *UPGRADING.options.values(), description="upgrades the files of an older version"
    ),
    "-rollback": Syntax(description="returns to the state before the last upgrade"),
    "-genclusterid": Syntax(description="prints a new id for -clusterid"),
    "-metadataVersion": Syntax(description="prints the versions of the files and of this NameNode"),
    "-recover": Syntax(FORCE, description="skips damaged edits, after asking"),
}
NAMENODE = Syntax(CONFIG, SETTING, commands={**NAMENODE_STARTS, **NAMENODE_COPIES, **NAMENODE_JOBS})

DATANODE_REGULAR = Option("-regular", description="an ordinary start (default)")
DATANODE_ROLLBACK = Option("-rollback", description="goes back to the state before an upgrade")
DATANODE = Syntax(CONFIG, SETTING, Either(DATANODE_REGULAR, DATANODE_ROLLBACK))

FORMAT_LOCK = "-formatZK"
ZKFC = Syntax(commands={FORMAT_LOCK: Syntax(FORCE, NON_INTERACTIVE)})

SECONDARY = Syntax(
    CONFIG,
    SETTING,
    Option("-format", description="deletes the checkpoints in these directories first"),
    Option(
        "-checkpoint",
        one_of(["force"], optional=True),
        description="makes one checkpoint if it is due, or in any case, and ends",
    ),
    Option(
        "-geteditsize",
        description="prints the number of uncheckpointed transactions on the NameNode, and ends",
    ),
)

SYNTAXES: Mapping[str, Syntax] = {
    "namenode": NAMENODE,
    "journalnode": SITE,
    "datanode": DATANODE,
    "zkfc": ZKFC,
    "secondarynamenode": SECONDARY,
    "httpfs": SITE,
    "s3": SITE,
    "kms": SITE,
    "tickler": SITE,
}
