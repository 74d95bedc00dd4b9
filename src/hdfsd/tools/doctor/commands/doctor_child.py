"""Adapter. `hdfsd doctor` as a child process of a NameNode, for the verdict on its overview page.

Standard input is a socket to the NameNode (daemons.namenode.overview), which sends its pickled
configuration and then an empty line for each check. The answer is one line of JSON. The process
ends as soon as the socket is closed, also during a check.
"""

from __future__ import annotations

import json
import os
import pickle
import signal
import socket
import threading
from contextlib import suppress

import uvloop

from hdfsd.base.config.configuration import Configuration
from hdfsd.tools.doctor.commands.doctor import Arguments, as_json, examine
from hdfsd.tools.doctor.commands.doctor_machine import this_machine


def answer(conf: Configuration, channel: socket.socket) -> None:
    options = Arguments(tries_own_login=False)
    try:
        machine = this_machine(conf, options.timeout_s)
        report = as_json(*uvloop.run(examine(conf, machine, options)))
    except Exception as error:  # noqa: BLE001 - the page shows that the check failed, and why
        report = {"error": f"{type(error).__name__}: {error}"}
    with suppress(ConnectionError):
        channel.sendall(f"{json.dumps(report)}\n".encode())


def main() -> None:
    # The NameNode handles these signals, which a terminal sends to the whole process group.
    for number in (signal.SIGINT, signal.SIGHUP, signal.SIGQUIT):
        signal.signal(number, signal.SIG_IGN)
    channel = socket.socket(fileno=0)
    requests = channel.makefile("rb")
    with suppress(ConnectionError, EOFError):
        conf = pickle.load(requests)
        while requests.readline():
            threading.Thread(target=answer, args=(conf, channel), daemon=True).start()
    os._exit(0)


if __name__ == "__main__":
    main()
