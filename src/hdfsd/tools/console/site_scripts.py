"""Adapter. Runs the scripts in which a site sets Hadoop's variables, such as hadoop-env.sh.

Source: the order in hadoop-config.sh, hdfs-config.sh, and the shell profiles of HttpFS and the KMS.
"""

from __future__ import annotations

import codecs
import os
import re
import shlex
import sys
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, suppress
from glob import glob
from pathlib import Path

from hdfsd.base.errors import ConfigError
from hdfsd.base.java.java_options import COMMAND_VARIABLE, has_options, protections_in
from hdfsd.io.java_properties import with_option_files

_FUNCTIONS = r"""
hadoop_add_param() { [[ ${!1} =~ $2 ]] || printf -v "$1" %s "${!1:+${!1} }$3"; }
hadoop_add_profile() { HADOOP_SHELL_PROFILES+=" $1"; }
command_not_found_handle() {
  [[ $1 == hadoop_* ]] || { echo "$1: command not found" >&2; return 127; }
}
_hooks() {
  for _name in ${HADOOP_SHELL_PROFILES-}; do
    if [[ $(type -t "_${_name}_hadoop_$1") ]]; then "_${_name}_hadoop_$1" >&2; fi
  done
}
"""
"""Stand-ins for the functions of Hadoop that scripts call. Those about class paths do nothing."""
_FORMER_NAMES = """
for _name in LOG_DIR LOGFILE NICENESS STOP_TIMEOUT PID_DIR ROOT_LOGGER IDENT_STRING; do
  _former=HADOOP_HDFS_$_name
  if [ -n "${!_former-}" ]; then printf -v "HADOOP_$_name" %s "${!_former}"; fi
done
"""
"""This code avoids `[[`, which bash 5.2 misreads after a script's syntax error within `[[ ]]`."""
_NEEDED = (
    *("zookeeper.", "java.security.auth.", "java.security.krb5.", "javax.net.ssl."),
    *("javax.security.", "jdk.tls.", "https.protocols", "https.cipherSuites", "com.sun.jndi."),
    "com.sun.net.ssl.",
)
"""The beginnings of the properties for TLS, Kerberos and JAAS, without which no daemon may run."""
_END = 'export "${!HADOOP_@}" "${!HDFS_@}" _name; printf "\\0"; exec /usr/bin/env -0'
_SYNTAX_ERROR = re.compile(
    r"(?m)^.*(?<!: eval)(?<!: command substitution)(?<! trap)(?<!: -c): line \d+: "
    r"(syntax error(:| near)|unexpected |(syntax error in )?conditional |warning: here-doc).*"
)
"""Only bash's message reveals a syntax error in a file that a script includes. An error in `eval`,
backticks, a trap or `bash -c` does not end its file. Bash marks it, as in `FILE: eval: line 3`."""


class BrokenScript(ConfigError):
    """A script has a syntax error, so bash has skipped its later lines."""


def _steps(conf_dir: str | None, command: str) -> Iterator[Path | str]:
    """Yields the scripts that Hadoop would look for, and the shell commands between them."""
    variable = os.environ.get

    def inside(directory: str | None, name: str) -> list[Path]:
        path = os.path.join(directory or "", name)
        return [Path(path).absolute()] if directory and os.path.isfile(path) else []

    if not variable("HADOOP_ENV_PROCESSED"):
        yield from inside(conf_dir, "hadoop-env.sh")
    for name in sorted(glob("shellprofile.d/*.sh", root_dir=conf_dir)) if conf_dir else ():
        yield from inside(conf_dir, name)
    yield from inside(conf_dir, "hadoop-user-functions.sh")
    yield from inside(variable("HOME"), ".hadoop-env")
    if command != "kms":  # The KMS is a command of `hadoop`, and the others are those of `hdfs`.
        if not variable("HADOOP_HDFS_ENV_PROCESSED"):
            yield from inside(conf_dir, "hdfs-env.sh")
        yield _FORMER_NAMES
    yield "_hooks init"
    yield from inside(variable("HOME"), ".hadooprc")
    if command in ("httpfs", "kms"):
        yield from inside(conf_dir, f"{command}-env.sh")
    yield "_hooks finalize"


def script_variables(
    conf_dir: str | None, command: str, *, quiet: bool = False, checks_syntax: bool = True
) -> dict[str, str]:
    """Returns Hadoop's and Java's variables after the scripts of a command, or nothing if there is
    no script. Raises ConfigError if root would run another user's script or a script ends the
    shell, and OSError if bash can't be run. With `checks_syntax`, a syntax error raises
    BrokenScript."""
    steps = list(_steps(conf_dir, command))
    scripts = [step for step in steps if isinstance(step, Path)]
    if not scripts:
        return {}
    for script in scripts if os.geteuid() == 0 else ():
        if script.stat().st_uid != 0:  # Its owner would gain the rights of root.
            raise ConfigError(
                f"root does not run {script}, which belongs to another user: run the command as"
                " that user, or make root the script's owner"
            )
    import subprocess  # Most sites have no script, and their commands start sooner.

    from hdfsd.base.storage.memory_files import create_memory_file

    lines, copies = [_FUNCTIONS], dict[int, Path]()
    with ExitStack() as stack:
        for step in steps:
            if isinstance(step, str):
                lines.append(step)
                continue
            try:
                content = step.read_bytes()
            except PermissionError as error:  # Hadoop's scripts go on without the file too.
                print(f"hdfsd: {step}: {error.strerror}", file=sys.stderr)
                continue
            # Bash does not understand CRLF line ends or a byte order mark. A script with either
            # runs as a cleaned copy, unless it needs its own path through `BASH_SOURCE`.
            plain = content.removeprefix(codecs.BOM_UTF8).replace(b"\r\n", b"\n")
            source = name = shlex.quote(str(step))
            if plain != content and b"BASH_SOURCE" not in content:
                copy = stack.enter_context(open(create_memory_file("script"), "wb", buffering=0))
                copy.write(plain)
                copies[copy.fileno()] = step
                source = f"/proc/self/fd/{copy.fileno()}"
            lines.append(f'printf "%s\\0" {name}; . {source} >&2')
        directory = {"HADOOP_CONF_DIR": os.path.abspath(conf_dir)} if conf_dir else {}
        # A pipe would stay open as long as any process that a script has left in the background.
        errors = stack.enter_context(open(create_memory_file("errors"), "r+b", buffering=0))
        done = subprocess.run(
            ["bash", "-c", "\n".join((*lines, _END)), "hdfsd"],
            env=os.environ | directory | {"LANGUAGE": "C"},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=errors,
            pass_fds=list(copies),
            check=False,
        )
        errors.seek(0)
        said = errors.read().decode(errors="replace")
    for descriptor, script in copies.items():
        said = said.replace(f"/proc/self/fd/{descriptor}:", f"{script}:")
    if checks_syntax and (found := _SYNTAX_ERROR.search(said)):
        raise BrokenScript(found[0])
    if not quiet:
        sys.stderr.write(said)
    begun, ended, listed = os.fsdecode(b"\0" + done.stdout).partition("\0\0")
    if not ended:
        last = begun.rstrip("\0").rpartition("\0")[2]
        raise ConfigError(f"{last} ended the shell, with exit code {done.returncode}")
    pairs = (line.partition("=") for line in listed.split("\0"))
    # The files that a script includes may have CRLF line ends too.
    return {
        name: value.replace("\r", "")
        for name, _, value in pairs
        if name.startswith(("HADOOP_", "HDFS_DATANODE_SECURE_USER")) or has_options(name)
    }


def added_protections(variables: Mapping[str, str], command: str) -> dict[str, str]:
    """Returns this process's variables with Java's options, each followed by the protections that
    the scripts have put into it. The scripts' other properties were written for Java, and could
    move directories. Raises ConfigError."""
    changed = {name: text for name, text in variables.items() if text != os.environ.get(name)}
    changed[COMMAND_VARIABLE] = command
    return {
        name: f"{os.environ.get(name, '')} {protections_in(name, text)}".strip()
        if has_options(name)
        else text
        for name, text in with_option_files(changed).items()
        if has_options(name) or name == "HDFS_DATANODE_SECURE_USER"
    }


def adopt_protections(conf_dir: str | None, command: str) -> None:
    """Gives a command in the foreground the protections of the scripts. A script may fail on a
    machine without Java, so this raises ConfigError only for a syntax error, or if any script
    mentions a protection."""
    try:
        variables = script_variables(conf_dir, command, quiet=True)
        os.environ.update(added_protections(variables, command))
    except BrokenScript:
        raise
    except (ConfigError, OSError) as error:
        scripts = (step for step in _steps(conf_dir, command) if isinstance(step, Path))
        for script in filter(_mentions_protection, scripts):
            raise ConfigError(f"the Java properties in {script} can't be read: {error}") from None
        print(f"hdfsd {command}: the site's scripts are ignored: {error}", file=sys.stderr)


def _mentions_protection(script: Path) -> bool:
    with suppress(OSError):
        lines = (line.strip() for line in os.fsdecode(script.read_bytes()).splitlines())
        text = "\n".join(line for line in lines if not line.startswith("#"))
        return any(f"-D{start}" in text for start in _NEEDED)
    return False
