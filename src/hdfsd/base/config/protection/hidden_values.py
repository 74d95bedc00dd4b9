"""Core. Decides which values of settings a page may show (P29).

A value is shown only if it is known to be harmless: `keys.tsv` lists its key without marking it as
a secret, it is made only from such keys, and it has no URI with credentials.
"""

from __future__ import annotations

import re
from contextlib import suppress

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.key_names import IDS_PREFIX, names_of_nodes, table_name
from hdfsd.base.config.keys import HIDDEN, KEYS, has_credentials, is_secret
from hdfsd.base.errors import ConfigError

SENSITIVE_KEY = "hadoop.security.sensitive-config-keys"
_FENCING_KEY = "dfs.ha.fencing.methods"
_JAVA_PROPERTIES = ("user.name", "user.home", "user.dir", "java.io.tmpdir")
_FREE_TYPES = ("", "text", "list", "path", "paths")
_NAMES_OF_SERVERS = (
    *("fs.defaultFS", "dfs.nameservices", "dfs.nameservice.id", "dfs.ha.namenode.id", IDS_PREFIX),
    *("dfs.namenode.shared.edits.dir", "ha.zookeeper.quorum"),
)
_METHOD = re.compile(r"([\w.$]+)(?:\((.*)\))?")


class ShownValues:
    def __init__(self, conf: Configuration) -> None:
        """Raises ConfigError for an invalid pattern in hadoop.security.sensitive-config-keys."""
        self._conf = conf
        self._nodes = names_of_nodes(conf)
        texts = re.split(r"[\s,]+", conf.get(SENSITIVE_KEY) or "")
        try:
            self._patterns = [re.compile(text) for text in texts if text]
        except re.error as error:
            raise conf.bad_value(SENSITIVE_KEY, f"regular expressions ({error})") from error

    def of(self, key: str, value: str) -> str:
        """Returns what a page shows for the key's value, which is HIDDEN unless it is harmless."""
        conf, name = self._conf, self._listed(key)
        parts = conf.parts_of(key)
        if name is None or has_credentials(value) or any(map(self._is_secret, parts)):
            return HIDDEN
        # A number, an address or a server's name is harmless whatever it is made from.
        if name not in _NAMES_OF_SERVERS and KEYS[name].type in _FREE_TYPES:
            chosen = (part for part in parts if conf.source(part) != "default")
            sources = {source for part in chosen for source in conf.parts_of(part)}
            if not all(self._listed(one) or one in _JAVA_PROPERTIES for one in sources):
                return HIDDEN
        return "\n".join(map(_shown_method, value.split("\n"))) if name == _FENCING_KEY else value

    def hidden_in_messages(self) -> dict[str, str]:
        """Returns the hidden values that the site has set and that a message could quote, by key.
        No message quotes the value of a key that hdfsd does not know."""
        found = {}
        for key, entry in self._conf.set_keys():
            value = entry.value.strip()
            with suppress(ConfigError):  # A value with invalid variables stays as it was written.
                value = self._conf.get(key) or ""
            if (self._listed(key) or self._is_secret(key)) and self.of(key, value) != value:
                found[key] = value
        return found

    def _listed(self, key: str) -> str | None:
        return IDS_PREFIX if key.startswith(IDS_PREFIX) else table_name(key, self._nodes)

    def _is_secret(self, key: str) -> bool:
        return is_secret(key) or any(pattern.search(key) for pattern in self._patterns)


def without_arguments(commands: str) -> str:
    """Hides the arguments of fencing commands, which may contain the password of a power switch."""
    if all(re.fullmatch(r"\s*([^\s=]*|exit \d+)\s*", one) for one in commands.split(",")):
        return commands
    program = commands.split()[0]
    return HIDDEN if "=" in program else f"{program} {HIDDEN}"


def _shown_method(line: str) -> str:
    line = line.partition("#")[0].strip()
    if (found := _METHOD.fullmatch(line)) is None:
        return line and HIDDEN
    name, argument = found.groups()
    if not argument or name == "sshfence":
        return line
    return f"{name}({without_arguments(argument) if name == 'shell' else HIDDEN})"
