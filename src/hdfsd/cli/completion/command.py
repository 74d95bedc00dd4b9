"""Adapter. `hdfsd completion`: makes bash and zsh complete the command lines of hdfsd.

The shell runs `hdfsd completion words` for each word. The module of each command declares what it
accepts as `SYNTAX`, or as a function `syntax`, so a new command needs nothing here.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Collection, Iterable, Sequence
from itertools import chain, pairwise

from hdfsd.base.command_syntax import CONFIG, Source, Syntax, one_of
from hdfsd.cli.completion.next_word import Wanted, next_word
from hdfsd.cli.completion.shell_words import escaped, quoted, split
from hdfsd.tools.console.generic_usage import GENERIC

SYNTAX = Syntax(one_of(("bash", "zsh")))
USAGE = f"""\
Usage: hdfsd completion {SYNTAX}
Prints a script that makes the shell complete commands, options and paths:
  eval "$(hdfsd completion bash)"    in ~/.bashrc
  eval "$(hdfsd completion zsh)"     in ~/.zshrc, after compinit"""
BASH = r"""_hdfsd() {
    local program=hdfsd
    [[ ${COMP_WORDS[0]} == */hdfsd ]] && program=${COMP_WORDS[0]}
    mapfile -t COMPREPLY < <("$program" completion words bash "${COMP_LINE:0:COMP_POINT}" \
        "$COMP_WORDBREAKS" 2>/dev/null)
    if [[ ${#COMPREPLY[@]} == 1 && ${COMPREPLY[0]} == *[/=] ]]; then compopt -o nospace; fi
}
complete -F _hdfsd hdfsd"""
ZSH = r"""#compdef hdfsd
_hdfsd() {
    local program=hdfsd
    [[ $words[1] == */hdfsd ]] && program=$words[1]
    local -a found
    found=("${(@f)$("$program" completion words zsh \
        "${(j: :)words[1,CURRENT-1]} $QIPREFIX$IPREFIX$PREFIX" 2>/dev/null)}")
    found=("${(@g::)found}")
    compadd -S '' -- ${(M)found:#*[/=]}
    compadd -- ${${found:#*[/=]}:#}
}
if [[ $funcstack[1] == _hdfsd ]]; then _hdfsd "$@"; else compdef _hdfsd hdfsd; fi"""


def main(arguments: Sequence[str]) -> int:
    """Prints the script for a shell or, after `words`, the possible words, one on each line."""
    match list(arguments):
        case ["bash"]:
            print(BASH)
        case ["zsh"]:
            print(ZSH)
        case ["words", str(shell), str(line), *rest]:
            found = candidates(line, "".join(rest), for_bash=shell == "bash")
            print(*found, sep="\n", end="\n" if found else "")
        case ["-h" | "-help" | "--help"]:
            print(USAGE)
        case _:
            print(USAGE, file=sys.stderr)
            return 1
    return 0


def candidates(line: str, breaks: str, *, for_bash: bool) -> list[str]:
    """Returns the words that can complete a command line. The words for bash are quoted, and lack
    the prefix that bash keeps."""
    typed, last = split(line, breaks if for_bash else "")
    while typed and re.match(r"\w+=", typed[0]):
        typed.pop(0)  # The word assigns an environment variable.
    found = _words(typed[1:], last.text)
    fitting = sorted({word for word in found if word.startswith(last.text)})

    def written(word: str) -> str:
        return quoted(word[last.kept :], last.quote) if for_bash else escaped(word)

    shown = list(map(written, fitting))
    common = written(_common_beginning(fitting))
    if _common_beginning(shown) != common:
        # A shell inserts the common beginning of all words, which must not end within an escape.
        shown.append(f"{common}…")
    elif for_bash and last.quote and len(shown) == 1:
        # bash takes a quote at either end of a whole word for the one that it would write itself.
        first, final = (last.quote if common[at:][:1] == last.quote else "" for at in (0, -1))
        return [first + common + (final if not fitting[0][-1].isprintable() else "")]
    return shown


def _common_beginning(words: list[str]) -> str:
    return os.path.commonprefix(words)  # noqa: RUF071 - shells compare characters, not components


def _words(typed: list[str], current: str) -> Iterable[str]:
    from hdfsd.cli import shell_options
    from hdfsd.cli.main import COMMANDS

    front, before = [], shell_options.SYNTAX
    while len(typed) > 1 and typed[0] in before.options:
        front += typed[:2] if typed[0] == CONFIG.name else []
        del typed[:2]
    if not typed:
        return [*COMMANDS, "--help", "--version", *before.options]
    wanted = Wanted()
    if typed[0] in before.options:
        wanted = next_word(before, typed, current)
    elif typed[0] in COMMANDS:
        wanted = next_word(syntax_of(typed[0]), typed[1:], current)
    return [*wanted.words, *_listed(wanted.sources, [*front, *_generic(typed[1:])], current)]


def _listed(sources: Collection[Source], options: Sequence[str], current: str) -> Iterable[str]:
    if not sources:
        return []
    from hdfsd.cli.completion.sources import words_from  # It is slower to import than the rest.

    return words_from(sources, options, current)


def syntax_of(command: str) -> Syntax:
    """Returns the syntax of a command of `hdfsd`."""
    from hdfsd.cli.main import COMMANDS
    from hdfsd.cli.syntaxes import declared_syntax

    return declared_syntax(command, COMMANDS[command][0])


def _generic(typed: Sequence[str]) -> list[str]:
    """Returns the generic options among the typed words, which change the configuration."""
    pairs = (pair for pair in pairwise(typed) if pair[0] in GENERIC)
    return list(chain.from_iterable(pairs))
