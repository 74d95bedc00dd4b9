"""Adapter. `hdfsd doctor`: says what is wrong with a configuration and its cluster, and what to do.

Hadoop has no such command. It only reads, and also works with Hadoop's daemons.
"""

from __future__ import annotations

import asyncio
import json
import logging
import ssl
import sys
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import partial

import uvloop

from hdfsd.base import native
from hdfsd.base.command_parser import Types, parse_line
from hdfsd.base.command_syntax import HELP
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import BookKeeperAddress
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.config.settings.locks import LeaseSettings, lease_settings
from hdfsd.base.errors import (
    ConfigError,
    ConnectFailed,
    HdfsdError,
    LinkError,
    StorageError,
    UsageError,
)
from hdfsd.base.ids import Address
from hdfsd.base.ports.coordination import ElectionCopy
from hdfsd.daemons.access_review import all_doubts
from hdfsd.daemons.lock_choice import coordination_of, zookeeper_context
from hdfsd.daemons.real_ports import RealPorts, journal_reader_login, ports_of
from hdfsd.io.locks.lease_stores import servers_of, store_of
from hdfsd.io.network import TcpNetwork
from hdfsd.io.process.outdated_processes import outdated_processes
from hdfsd.io.security.login import client_login
from hdfsd.io.site import configuration_of
from hdfsd.protocol.security.kerberos.causes import Cause, cause_of
from hdfsd.tools.console.command_lines import DOCTOR
from hdfsd.tools.console.denials import denial_advice
from hdfsd.tools.doctor.collector import Collector, members, zookeeper_servers
from hdfsd.tools.doctor.commands.doctor_machine import this_machine
from hdfsd.tools.doctor.description import Cluster, Contact, Machine, Reply, answered
from hdfsd.tools.doctor.diagnosis import (
    RULES,
    confirmed,
    diagnose,
    needs_second_look,
    not_checked,
    was_refused,
)
from hdfsd.tools.doctor.findings import Finding, Severity
from hdfsd.tools.doctor.questions import Questions
from hdfsd.tools.doctor.rules.durability_advice import durability_advice
from hdfsd.tools.doctor.rules.outage_estimate import advice_lines

HEALTHY, WARNINGS, CRITICAL, UNKNOWN = 0, 1, 2, 3
"""Exit codes, as monitoring systems expect them from a check."""
TIMEOUT_S = 3.0
PAUSE_S = 2.0
"""The pause before the second check, which outlasts most transient states."""
USAGE = f"""\
Usage: hdfsd doctor {DOCTOR}
Says what is wrong with a configuration and its cluster, and what to do, most urgent first.
It also says how long a lost machine would stop clients, which is no finding.
{DOCTOR.help_table()}
It changes nothing. Exit codes: 0 nothing found, 1 warnings or advice only, 2 something critical,
3 nothing found, but daemons refused to answer; the configuration can't be read; or wrong use."""
UNASKED_DAEMONS = ("kms", "httpfs", "s3", "tickler", "balancer", "sps", "mirror", "mount")
"""The commands whose release the doctor can't learn over the network."""


@dataclass(slots=True)
class Arguments:
    as_json: bool = False
    offline: bool = False
    timeout_s: float = TIMEOUT_S
    ignored: set[str] = field(default_factory=set)
    tries_own_login: bool = True


def parse(words: Sequence[str]) -> Arguments:
    """Parses the command line. Raises UsageError."""
    types: Types = {"--ignore": _rule, "--timeout": _seconds}
    line = parse_line(DOCTOR, words, "{word} is not an option, or lacks its value", types)
    timeout_s = line.get("--timeout", TIMEOUT_S)
    return Arguments("--json" in line, "--offline" in line, timeout_s, set(line.all("--ignore")))


def _rule(name: str) -> str:
    if name not in RULES:
        raise UsageError(f"{name} is not a rule: there are {', '.join(RULES)}")
    return name


def _seconds(text: str) -> float:
    try:
        seconds = float(text)
    except ValueError:
        seconds = 0.0
    if not 0 < seconds <= 600:
        raise UsageError(f"--timeout {text}: write seconds, such as 3")
    return seconds


def main(arguments: Sequence[str]) -> int:
    """Returns one of the exit codes above."""
    try:
        conf, words = configuration_of(arguments)
        if HELP.intersection(words[:1]):
            print(USAGE)
            return HEALTHY
        options = parse(words)
    except UsageError as error:
        print(f"hdfsd doctor: {error}\n{USAGE}", file=sys.stderr)
        return UNKNOWN
    except HdfsdError as error:
        print(f"hdfsd doctor: {error}", file=sys.stderr)
        return UNKNOWN
    doubts = all_doubts(conf)
    if options.offline:
        machine = Machine(doubtful_rules=doubts)
        cluster = Cluster(conf, asked=False, nameservices=members(conf), machine=machine)
        findings = diagnose(cluster, options.ignored)
    else:
        machine = replace(
            this_machine(conf, options.timeout_s),
            doubtful_rules=doubts,
            outdated_processes=list(outdated_processes(UNASKED_DAEMONS)),
        )
        cluster, findings = uvloop.run(examine(conf, machine, options))
    print(
        json.dumps(as_json(cluster, findings), indent=2)
        if options.as_json
        else "\n".join(as_text(cluster, findings))
    )
    if not options.as_json:
        outages = advice_lines(conf, is_hadoops=cluster.is_hadoops)
        for line in (*outages, *(durability_advice(conf) if cluster.is_hadoops else ())):
            print(line)
    if not (options.as_json or options.offline):
        print(f"\n{native.describe()}", flush=True)
    if was_refused(cluster):
        if any("denied" in line or "not authorized" in line for line in not_checked(cluster)):
            print(denial_advice(conf, client_login(conf).user), file=sys.stderr)
        return exit_code(findings) or UNKNOWN
    return exit_code(findings)


async def examine(
    conf: Configuration, machine: Machine, options: Arguments
) -> tuple[Cluster, Sequence[Finding]]:
    """Collects the state and diagnoses it. If a finding may be transient, it checks a second
    time."""
    async with collecting(conf, machine, options) as (collector, _):
        cluster = await collector.collect(machine)
        findings = diagnose(cluster, options.ignored)
        if needs_second_look(findings):
            await asyncio.sleep(PAUSE_S)
            cluster = await collector.collect(machine, earlier=cluster)
            findings = confirmed(findings, diagnose(cluster, options.ignored))
        return cluster, findings


@asynccontextmanager
async def collecting(
    conf: Configuration, machine: Machine, options: Arguments
) -> AsyncIterator[tuple[Collector, Questions]]:
    """Yields a collector and its questions. A daemon's keytab is preferred to the user's login,
    which is then only tried out. Without the KDC, only the user's cache can have tickets."""
    lacks_kdc = Cause.NO_KDC in map(cause_of, machine.keytabs.values())
    try:
        daemon = None if lacks_kdc else journal_reader_login(conf)
        ports = ports_of(conf, daemon)
    except ConfigError:  # A rule reports the invalid setting.
        daemon, ports = None, RealPorts()

    async def bookies(journal: BookKeeperAddress, path: str) -> Sequence[str]:
        limit_ms = int(options.timeout_s * 1000)
        znodes = ports.znodes(journal.quorum, session_ms=limit_ms, patience_ms=limit_ms)
        try:
            return [name for name in await znodes.children(path) if name != "readonly"]
        finally:
            await znodes.close()

    questions = Questions(
        network=ports.network,
        http=ports.http_client,
        dice=ports.dice,
        clock=ports.clock,
        user=ports.user,
        timeout_ms=int(options.timeout_s * 1000),
        unknown_hosts=[host for host, found in machine.addresses.items() if not found],
        ask_with_tls=tls_questions(conf),
    )
    as_user = None
    if daemon is not None and options.tries_own_login:
        own = client_login(conf)
        as_user = replace(questions, network=TcpNetwork(own), user=own.user)
    collector = Collector(
        conf,
        questions,
        bookies,
        as_user,
        lambda: ask_lease_servers(conf, questions.timeout_ms),
        lambda serving: ask_zookeeper_copies(conf, serving, questions.timeout_ms),
    )
    try:
        yield collector, questions
    finally:
        await ports.http_client.close()


def exit_code(findings: Sequence[Finding]) -> int:
    if not findings:
        return HEALTHY
    is_critical = any(finding.severity is Severity.CRITICAL for finding in findings)
    return CRITICAL if is_critical else WARNINGS


def as_json(cluster: Cluster, findings: Sequence[Finding]) -> object:
    return {
        "findings": [finding.as_json() for finding in findings],
        "notChecked": list(not_checked(cluster)),
        "asked": _asked(cluster),
        "nativeExtension": native.AVAILABLE,
    }


def _asked(cluster: Cluster) -> dict[str, int]:
    if not cluster.asked:
        return {}
    return {
        "NameNodes": len(list(cluster.namenodes())),
        "JournalNodes": len({node.address for node in cluster.journalnodes()}),
        "DataNodes": len(list(cluster.datanodes())),
    }


def as_text(cluster: Cluster, findings: Sequence[Finding]) -> list[str]:
    """Returns a summary line, which monitoring systems show, and each finding with its remedy."""
    asked = [
        f"{count} {name if count > 1 else name.removesuffix('s')}"
        for name, count in _asked(cluster).items()
        if count
    ]
    what = f"the configuration and {', '.join(asked)}" if asked else "the configuration"
    counts = Counter(finding.severity for finding in findings)
    names = {Severity.WARNING: "warning" if counts[Severity.WARNING] == 1 else "warnings"}
    found = ", ".join(
        f"{counts[severity]} {names.get(severity, severity.name.lower())}"
        for severity in Severity
        if counts[severity]
    )
    lines = [f"Checked {what}: {found or 'nothing is wrong'}"]
    if was_refused(cluster):
        lines = [
            f"Could not check the cluster, because daemons refused to answer{found and ': '}{found}"
        ]
    for finding in findings:
        lines += [
            "",
            f"{finding.severity.name} [{finding.rule}] {finding.subject}: {finding.problem}",
            f"  To do: {finding.remedy}",
        ]
    skipped = not_checked(cluster)
    if skipped:
        lines += ["", "Not checked:", *(f"  {line}" for line in skipped)]
    return lines


# --- the election's record on each server of etcd or Kubernetes ---


async def ask_lease_servers(
    conf: Configuration, timeout_ms: int
) -> Sequence[tuple[str, Reply[bool]]]:
    """Asks every server once. No server is asked if this machine lacks the credentials."""
    by_url: dict[str, LeaseSettings] = {}
    try:
        for service in members(conf):
            node = service.namenodes[0].addresses
            found = lease_settings(conf.scoped(node.nameservice, node.node_id), node.nameservice)
            if found is not None and service.has_ha:
                by_url |= {url: replace(found, servers=(url,)) for url in servers_of(found)}
        values = dict(conf.set_values()) if by_url else {}
        replies = await asyncio.gather(*(_ask(one, values, timeout_ms) for one in by_url.values()))
    except ConfigError as error:
        return [("the lock service", Reply(Contact.NOT_ASKED, str(error)))]
    return list(zip(by_url, replies, strict=True))


async def _ask(settings: LeaseSettings, values: Mapping[str, str], timeout_ms: int) -> Reply[bool]:
    store = store_of(settings, values, timeout_ms)
    try:
        return answered((await store.read()).record is not None)
    except StorageError as error:
        return Reply(Contact.REFUSED, str(error))
    except LinkError as error:
        return Reply(Contact.UNREACHABLE, str(error))
    finally:
        await store.close()


# --- each ZooKeeper server's state, and its copy of the elections ---

log = logging.getLogger(__name__)

ANSWER_BYTES_MAX = 1 << 16


async def ask_zookeeper_copies(
    conf: Configuration, serving: Sequence[Address], timeout_ms: int
) -> Mapping[str, Mapping[Address, ElectionCopy]]:
    """Returns the copies of the `serving` servers, by the election's znode. An election is left out
    if this machine lacks its credentials."""
    from hdfsd.io.locks.zookeeper import ZooKeeperCoordination  # Other sites need no kazoo.

    logging.getLogger("kazoo.hdfsd").setLevel(logging.ERROR)
    found = {}
    for settings in _controllers(conf):
        try:
            lock, directory = coordination_of(settings)
        except ConfigError as error:
            log.debug("the election of %s is not read: %s", settings.nameservice, error)
            continue
        if isinstance(lock, ZooKeeperCoordination):
            found[directory] = await lock.copies(serving, timeout_ms)
    return found


def tls_questions(conf: Configuration) -> Callable[[Address, bytes], Awaitable[bytes]] | None:
    """Returns `Questions.ask_with_tls`, which connects as the controllers do."""
    for settings in _controllers(conf):
        with suppress(ConfigError):
            if settings.zookeeper and (tls := zookeeper_context(settings, settings.zookeeper.tls)):
                return partial(_ask_with_tls, tls)
    return None


async def _ask_with_tls(tls: ssl.SSLContext, server: Address, command: bytes) -> bytes:
    answer = b""
    try:
        reader, writer = await asyncio.open_connection(server.host, server.port, ssl=tls)
        try:
            writer.write(command)
            while part := await reader.read(ANSWER_BYTES_MAX - len(answer)):
                answer += part
        finally:
            writer.transport.abort()
    except OSError as error:
        if not answer:
            raise ConnectFailed(f"TLS with {server}: {error}") from None
    return answer


def _controllers(conf: Configuration) -> Iterator[FailoverSettings]:
    """Yields the settings of one controller of each nameservice that uses the listed servers."""
    for service in members(conf) if zookeeper_servers(conf) else ():
        node = service.namenodes[0].addresses
        own = conf.scoped(node.nameservice, node.node_id)
        if not service.has_ha or zookeeper_servers(own) != zookeeper_servers(conf):
            continue
        ids = {"dfs.nameservice.id": node.nameservice, "dfs.ha.namenode.id": node.node_id}
        try:
            yield FailoverSettings.from_configuration(conf.with_overrides(ids), lambda _: True)
        except ConfigError as error:
            log.debug("the election of %s is not read: %s", service.title, error)
