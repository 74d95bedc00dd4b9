"""Core. Finds the settings whose values no page may show: the secrets of the table of keys, those
that match `hadoop.security.sensitive-config-keys`, and those that share a variable's text with
either."""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress

from hdfsd.base.errors import ConfigError
from hdfsd.config.configuration import Configuration
from hdfsd.config.keys import KEYS, is_secret

_SENSITIVE_KEY = "hadoop.security.sensitive-config-keys"


def hidden_key_test(conf: Configuration) -> Callable[[str], bool]:
    """Returns a function that says whether a key's value is hidden. Raises ConfigError for an
    invalid pattern."""
    texts = re.split(r"[\s,]+", conf.get(_SENSITIVE_KEY) or "")
    try:
        patterns = [re.compile(text) for text in texts if text]
    except re.error as error:
        raise conf.bad_value(_SENSITIVE_KEY, f"regular expressions ({error})") from error

    def is_named(key: str) -> bool:
        return is_secret(key) or any(pattern.search(key) for pattern in patterns)

    # A site may keep a password under a name of its own, and write `${name}` in the secret's key.
    secrets = (key for key, _ in conf.set_keys() if is_named(key))
    variables = {name for key in secrets for name in conf.parts_of(key) if name not in KEYS}
    return lambda key: key in variables or any(map(is_named, conf.parts_of(key)))


def hidden_values(conf: Configuration) -> dict[str, str]:
    """Returns the hidden values that an operator has set, by key. Defaults are no secret."""
    is_hidden = hidden_key_test(conf)
    found = {key: entry.value.strip() for key, entry in conf.set_keys() if is_hidden(key)}
    for key in found:
        with suppress(ConfigError):  # A value whose variables are invalid stays as it was written.
            found[key] = conf.get(key) or ""
    return found
