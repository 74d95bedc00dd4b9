"""Core. Finds what hdfsd would refuse or treat differently in a Hadoop cluster.

The refusals of settings come from the checks that the daemons run at their start.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress

from hdfsd.base.config.checks.review import Daemon, review
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import is_set, uses_kerberos
from hdfsd.base.config.keys import DEFAULTS, KEYS
from hdfsd.base.config.protection.java_protections import zookeeper_tls
from hdfsd.base.errors import ConfigError
from hdfsd.tools.doctor.collector import members
from hdfsd.tools.doctor.description import Cluster
from hdfsd.tools.doctor.diagnosis import RULES, diagnose, name_of
from hdfsd.tools.doctor.findings import Severity
from hdfsd.tools.doctor.rules import failover_rules, settings_rules
from hdfsd.tools.doctor.rules.start_checks import objections
from hdfsd.tools.migration.image_survey import Survey
from hdfsd.tools.migration.steps import Nameservice

_OF_THE_START = (*settings_rules.OF_VALUES, failover_rules.fencing_unusable)
_DAEMONS = (Daemon.NAMENODE, Daemon.DATANODE, Daemon.JOURNALNODE, Daemon.FAILOVER)
_ELECTION_ACL = "ha.zookeeper.acl"
_NAMES = "dfs.namenode.name.dir"
_TAILING = "dfs.ha.tail-edits.in-progress"
HADOOP_3_3_LAYOUT = -66


def refused_settings(conf: Configuration) -> list[str]:
    """Returns the errors with which daemons would not start."""
    cluster = Cluster(conf, asked=False, nameservices=members(conf))
    findings = diagnose(cluster, ignored=RULES.keys() - set(map(name_of, _OF_THE_START)))
    texts = [found.problem for found in findings if found.severity is Severity.CRITICAL]
    texts += map(str, objections(conf, is_complete=True))
    with suppress(ConfigError):  # The findings have the value that can't be read.
        texts += (text for daemon in _DAEMONS for text in review(conf, daemon).refusals)
    try:
        zookeeper_tls(conf.java_options(Daemon.FAILOVER), read=lambda path: "")
    except ConfigError as error:
        texts.append(str(error))
    return list(dict.fromkeys(texts))


def different_settings(conf: Configuration, services: Sequence[Nameservice]) -> list[str]:
    """Returns the warnings that daemons would log, and the defaults that differ from Hadoop's."""
    texts: list[str] = []
    with suppress(ConfigError):  # `refused_settings` has the value that can't be read.
        for found in (review(conf, daemon) for daemon in _DAEMONS):
            texts += (f"hdfsd ignores {text}{_why_ignored(text)}" for text in found.ignored)
            texts += (
                f"hdfsd does not know {text} and ignores it: check what your Hadoop does with it"
                for text in found.unknown
            )
            texts += (f"hdfsd runs without the protection of {text}" for text in found.accepted)
            texts += (
                f"hdfsd obeys {text}, which Hadoop ignores in that file" for text in found.misplaced
            )
    if conf.source(_TAILING) == "default" and any(one.journalnodes for one in services):
        texts.append(f"{_TAILING} is not set: hdfsd's standbys read the open segment")
    if conf.source(_NAMES) == "default" and conf.get_raw(_NAMES) != DEFAULTS[_NAMES]:
        texts.append(
            f"{_NAMES} is not set: hdfsd uses {conf.get(_NAMES)}, where Hadoop does not look. Set"
            " the directories of all daemons before you take the way out"
        )
    is_elected = conf.get_bool("dfs.ha.automatic-failover.enabled")
    if is_elected and uses_kerberos(conf) and not is_set(conf, _ELECTION_ACL):
        texts.append(
            f"{_ELECTION_ACL} is not set: if ZooKeeper has SASL, hdfsd's controllers close the"
            " election to others. If Hadoop's controllers have no JAAS file, set it to"
            " world:anyone:rwcda and restart hdfsd's before you take the way out"
        )
    return list(dict.fromkeys(texts))


def _why_ignored(text: str) -> str:
    known = KEYS.get(text.partition(" ")[0])
    return f": {known.note}" if known and known.note else ""


def obstacles_to_rollback(conf: Configuration, image: Survey) -> Iterator[str]:
    tails = conf.source(_TAILING) != "default" and str(conf.get(_TAILING)).lower() == "true"
    if image.is_older and tails:
        yield (
            f"with {_TAILING}=true, Hadoop's standby may save an image to which it can't roll"
            " back: restart the standbys with the value false before you prepare the upgrade"
        )


def refused_contents(image: Survey) -> Iterator[str]:
    for policy in image.unknown_codecs:
        yield (
            f"files use the erasure coding policy {policy}, whose codec hdfsd lacks: copy them to a"
            " directory with another policy"
        )
    if image.is_upgrading:
        yield "the image belongs to a rolling upgrade: finalize it, and check a newer image"


def different_contents(image: Survey) -> Iterator[str]:
    if image.provided:
        yield (
            f"files with the storage policy PROVIDED: {image.provided}. hdfsd can't read blocks"
            " that are only in provided storage"
        )
    if image.acls and image.is_of_hadoop_2:
        # Hadoop 2 marks an ACL with a bit in the mode. hdfsd omits that bit, because the Go client
        # and hdfs-native would show it.
        yield (
            f"files and directories with an ACL: {image.acls}. hdfsd enforces these, but clients of"
            " Hadoop 2 no longer see that a path has one, as with Hadoop 3: `-ls` shows no `+`, and"
            " `-getfacl` and copies that preserve ACLs can miss it. Use a newer client for those"
        )
    if image.is_older:
        way = "a downgrade" if image.layout_version == HADOOP_3_3_LAYOUT else "a rollback"
        yield (
            f"the layout version {image.layout_version} is older than Hadoop 3.4's, so the move is"
            f" a rolling upgrade. Until that is finalized, {way} leads back to this Hadoop"
            " (docs/operators/upgrades.md). The steps out lead to Hadoop 3.4"
        )
