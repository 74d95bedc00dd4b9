"""Adapter. `hdfsd backup create`, `verify` and `restore`."""

from __future__ import annotations

import json
import sys
from collections.abc import Mapping, Sequence
from datetime import datetime
from pathlib import Path
from typing import Any

from hdfsd.base import native
from hdfsd.base.command_parser import ARGUMENT, Messages, not_empty, parse_line
from hdfsd.base.command_syntax import HELP
from hdfsd.base.config.configuration import Configuration, SetProperty
from hdfsd.base.config.nameservices import nameservice_ids
from hdfsd.base.config.settings.namespace import PLAIN_RULES_KEY, sizes_for
from hdfsd.base.config.sizes import Sizes
from hdfsd.base.errors import ConfigError, UsageError
from hdfsd.base.ids import TxId
from hdfsd.daemons.gateways.kms_configuration import kms_configuration
from hdfsd.io.site import configuration_of, generic_options, read_configuration
from hdfsd.tools.backup import history, restore
from hdfsd.tools.backup.create import Request, create
from hdfsd.tools.backup.folder import Backup
from hdfsd.tools.backup.manifest import SavedNamespace
from hdfsd.tools.backup.restore_plan import way_back
from hdfsd.tools.backup.verify import Verdict, verify
from hdfsd.tools.console.command_lines import BACKUP, RESTORED_ROLES

USAGE = "\n\n".join(
    [
        *(
            f"Usage: hdfsd backup {one.after(name)}\n{one.description}\n{one.help_table()}"
            for name, one in BACKUP.commands.items()
        ),
        "Exit codes: 0 done, 1 failed or refused, 2 wrong use, 3 done without all keys of zones.",
    ]
)
LACKS_KEYS = 3
PASSPHRASE_BYTES = range(12, 4097)
EXCLUSIVE = (
    ("--to", "--role"),
    ("--before-txid", "--before-time"),
    ("--kms-conf", "--without-keys"),
)
Options = Mapping[str, str]


def main(arguments: Sequence[str]) -> int:
    """Runs `hdfsd backup` and returns its exit code."""
    words = generic_options(arguments, anywhere=True, warn=False).rest
    if HELP.intersection(words):
        print(USAGE)
        return 0
    try:
        command, path, options = _parse(words)
        sizes = _choose_rules(arguments)
        if command == "restore":
            _restore(arguments, Backup(path, _passphrase(options)), options, sizes)
            return 0
        if command == "verify":
            verdict = verify(Backup(path, _passphrase(options)), sizes=sizes)
        else:
            conf, _ = configuration_of(arguments, anywhere=True)
            verdict = create(conf, _request(conf, path, options), sizes)
    except UsageError as error:
        print(f"hdfsd backup: {error}\nRun `hdfsd backup --help`.", file=sys.stderr)
        return 2
    _print_verdict(path, verdict, options)
    return LACKS_KEYS if verdict.lacks_keys and "--without-keys" not in options else 0


def _choose_rules(arguments: Sequence[str]) -> Sizes:
    """Turns the extension off if the plain rules are set, and returns the sizes to use."""
    generic = generic_options(arguments, anywhere=True, warn=False)
    try:
        conf = read_configuration(
            generic.directory, files=generic.files, overrides=generic.overrides
        )
    except ConfigError, OSError:
        # A backup can be verified on a machine whose site files are lost or damaged.
        conf = Configuration(
            {key: SetProperty(value, False, "-D") for key, value in generic.overrides.items()}
        )
    if is_plain := conf.get_bool(PLAIN_RULES_KEY):
        native.turn_off()
    return sizes_for(plain_rules=is_plain)


def _parse(words: Sequence[str]) -> tuple[str, Path, Options]:
    if not words or words[0] not in BACKUP.commands:
        raise UsageError(f"write one of {', '.join(BACKUP.commands)}")
    syntax = BACKUP.commands[words[0]]
    wrong = f"{{word!r}} is not an option of {words[0]}, or lacks its value"
    messages = Messages(wrong, wrong, repeated_option="{option} is given twice")
    types = dict.fromkeys([ARGUMENT, *syntax.options], not_empty)
    options = parse_line(syntax, words[1:], messages, types)
    if len(options.arguments) != 1:
        raise UsageError("name one directory of a backup")
    for pair in EXCLUSIVE:
        if options.keys() >= set(pair):
            raise UsageError(f"{' and '.join(pair)} exclude each other")
    if words[0] == "restore" and "--to" not in options:
        if options.get("--role") not in RESTORED_ROLES:
            raise UsageError(f"write --to DIR, or --role with one of {', '.join(RESTORED_ROLES)}")
    if options.get("--role") == "kms" and any(one.startswith("--before") for one in options):
        raise UsageError(
            "a key store is always restored whole: omit --before-txid or --before-time"
        )
    return words[0], Path(options.arguments[0]).absolute(), options


def _passphrase(options: Options) -> bytes | None:
    if (name := options.get("--passphrase-file")) is None:
        return None
    with open(name, "rb") as file:
        passphrase = file.read(PASSPHRASE_BYTES.stop + 2).rstrip(b"\r\n")
    if len(passphrase) not in PASSPHRASE_BYTES:
        raise ConfigError(f"{name}: a passphrase has 12 to 4096 bytes")
    return passphrase


def _txid(options: Options, option: str, nameservice_count: int) -> TxId | None:
    if (text := options.get(option)) is None:
        return None
    if not (text.isascii() and text.isdecimal() and len(text) < 20):
        raise UsageError(f"{option} {text}: write a transaction id")
    if nameservice_count > 1:
        raise UsageError(f"{option} needs --nameservice, because each has its own transactions")
    return TxId(int(text))


def _time_ms(text: str) -> int:
    try:
        time = datetime.fromisoformat(text)
    except ValueError:
        time = None
    # All machines must stop at the same transaction, whatever their own time zones are.
    if time is None or time.tzinfo is None:
        raise UsageError(f"--before-time {text}: write a time with its zone, as 2026-03-01T14:05Z")
    return round(time.timestamp() * 1000)


def _chosen(names: Sequence[str], options: Options) -> Sequence[str]:
    if (name := options.get("--nameservice")) is None:
        return names
    if name not in names:
        raise UsageError(f"--nameservice {name}: the nameservices are {list(names)}")
    return [name]


def _request(conf: Configuration, path: Path, options: Options) -> Request:
    names = _chosen(conf.get_list("dfs.internal.nameservices") or nameservice_ids(conf), options)
    return Request(
        path,
        names,
        _passphrase(options),
        options.get("--kms-conf"),
        with_keys="--without-keys" not in options,
        image_txid=_txid(options, "--image-txid", len(names)),
    )


def _facts(saved: SavedNamespace, proof: history.Proof, last_txid: TxId) -> dict[str, Any]:
    return {
        "nameservice": saved.nameservice,
        "taken": history.time_text(saved.taken_ms),
        "imageTxid": saved.image_txid,
        "lastTxid": last_txid,
        "inodes": proof.inodes,
    }


def _print_verdict(path: Path, verdict: Verdict, options: Options) -> None:
    has_keys = bool(verdict.manifest.key_store)
    for warning in verdict.warnings:
        print(f"hdfsd backup: warning: {warning}", file=sys.stderr)
    if "--json" in options:
        namespaces = [
            {**_facts(saved, proof, saved.last_txid), "lastDeletions": proof.deletions}
            for saved, proof in verdict.proofs
        ]
        facts = {"encrypted": verdict.is_encrypted, "keyStore": has_keys}
        print(json.dumps({"namespaces": namespaces, **facts, "warnings": verdict.warnings}))
        return
    for saved, proof in verdict.proofs:
        print(
            f"{saved.label}, taken {history.time_text(saved.taken_ms)}: the image of txid"
            f" {saved.image_txid} and the edits up to {saved.last_txid} load, with {proof.inodes}"
            " files and directories."
        )
        if proof.deletions:
            print("  Last deletions:", *proof.deletions, sep="\n    ")
    print(
        f"{path} is intact, is {'' if verdict.is_encrypted else 'not '}encrypted, and has"
        f" {'the' if has_keys else 'no'} key store."
    )


def _stops(backup: Backup, options: Options, sizes: Sizes) -> restore.Stops:
    names = _chosen([one.nameservice for one in backup.manifest.namespaces], options)
    txid, stops = _txid(options, "--before-txid", len(names)), {}
    for saved in (one for one in backup.manifest.namespaces if one.nameservice in names):
        if txid is not None:
            stops[saved] = history.stop_before_txid(saved, txid)
        elif (time := options.get("--before-time")) is not None:
            stops[saved] = history.stop_before_time(saved, backup.read, _time_ms(time), sizes)
        else:
            stops[saved] = saved.last_txid
    return stops


def _targets(
    arguments: Sequence[str], backup: Backup, stops: restore.Stops, options: Options
) -> list[restore.Target]:
    if "--to" in options:
        return restore.into_directory(backup, stops, Path(options["--to"]).absolute())
    conf, rest = configuration_of(arguments, anywhere=True)
    if options["--role"] == "kms":
        generic = [word for word in arguments if word not in rest]
        return restore.into_kms(backup, kms_configuration(generic))
    if options["--role"] == "namenode":
        return restore.into_namenode(backup, stops, conf)
    return restore.into_journalnode(backup, stops, conf)


def _restore(arguments: Sequence[str], backup: Backup, options: Options, sizes: Sizes) -> None:
    stops = {} if options.get("--role") == "kms" else _stops(backup, options, sizes)
    targets, as_json = _targets(arguments, backup, stops, options), "--json" in options
    namespaces = []
    for saved, last_txid in stops.items():
        proof = history.prove(saved, backup.read, last_txid, sizes)
        loss = history.loss(saved, backup.read, last_txid)
        facts = _facts(saved, proof, last_txid)
        facts["undoesAppends"] = bool(way_back(saved, backup.read, last_txid).appends_end)
        namespaces.append({**facts, "lostEdits": loss.counts, "firstLost": loss.first})
        if not as_json:
            _print_loss(saved, proof, loss, last_txid)
            if facts["undoesAppends"]:
                print(
                    "  Later appends are undone, and the NameNode's log names each such file. Check"
                    " those files if a NameNode of Hadoop has been active since."
                )
            else:
                print("  Lost: the last block of each file that was appended to after that txid.")
    if not stops and not as_json:
        print("Lost: every key and key version that was created after the backup.")
    sys.stdout.flush()
    if is_real := "--yes" in options:
        restore.write_all(targets)
    obstacles = [] if is_real else [found for one in targets if (found := one.obstacle())]
    paths = [str(target.path) for target in targets]
    if as_json:
        outcome = {"targets": paths, "obstacles": obstacles, "written": is_real}
        print(json.dumps({"namespaces": namespaces, **outcome}))
    elif is_real:
        print(f"Restored {', '.join(paths)}.")
    else:
        for obstacle in obstacles:
            print(f"{obstacle}: move that away first.")
        print(f"Nothing was written. Add --yes to restore {', '.join(paths)}.")


def _print_loss(
    saved: SavedNamespace, proof: history.Proof, loss: history.Loss, last_txid: TxId
) -> None:
    print(f"{saved.label} returns to txid {last_txid}, with {proof.inodes} files and directories.")
    if loss.counts:
        counts = ", ".join(f"{count} {name}" for name, count in loss.counts.items())
        print(f"  Lost: these edits of the backup: {counts}.", *loss.first, sep="\n    ")
    taken = history.time_text(saved.taken_ms)
    print(f"  Lost: all changes since the backup ({taken}, txid {saved.last_txid}).")
