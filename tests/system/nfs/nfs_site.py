"""Adapter. Two NameNodes in virtual machines, with their edits on an NFS-Ganesha server."""

from __future__ import annotations

import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from tests.support.real.commands import HDFSD
from tests.support.real.processes import Process
from tests.system.ha_site import COMMAND_S, NAMENODE_PORT, HaSite
from tests.system.nfs.guests import POWER_PORT, Guest

NAMENODES = ("nn1", "nn2")
MOUNT_POINT = "/run/nas"
GANESHA = """
NFS_CORE_PARAM {{ Protocols = 4; Bind_addr = {host}; Enable_NLM = false; Enable_RQUOTA = false; }}
NFSv4 {{
  Lease_Lifetime = 15; Grace_Period = 20; RecoveryRoot = "{state}"; Only_Numeric_Owners = true;
}}
EXPORT {{
  Export_Id = 1; Path = "{export}"; Pseudo = /nas; Access_Type = RW; Squash = no_root_squash;
  SecType = sys; FSAL {{ Name = VFS; }}
}}
"""


class NfsSite(HaSite):
    """Each NameNode runs with its controller in a guest. A controller fences through ssh, and cuts
    the other guest's power if that fails."""

    def __init__(self, root: Path, zookeeper_command: Sequence[str], options: str) -> None:
        """`options` are those of both mounts."""
        super().__init__(root, zookeeper_command, namenodes=NAMENODES, journals={}, others=["nas"])
        self.export = root / "export"
        self.export.mkdir()
        key = root / "key"
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
        self.guests = {name: Guest(self.machines, name, key) for name in NAMENODES}
        self._options = options
        self._keys |= {
            "dfs.namenode.shared.edits.dir": f"file://{MOUNT_POINT}/edits",
            "dfs.ha.fencing.ssh.private-key-files": str(key),
            "dfs.ha.fencing.ssh.connect-timeout": "8000",
            "dfs.ha.log-roll.period": "3s",
            # System calls are slow in a guest, so these times are longer than on other sites.
            "dfs.ha.tail-edits.period": "500ms",
            "ha.health-monitor.check-interval.ms": "1000",
            "ha.zookeeper.session-timeout.ms": "15000",
            "ha.failover-controller.graceful-fence.rpc-timeout.ms": "10000",
            "hdfsd.ha.graceful-fence.connect.timeout.ms": "2000",
            "hdfsd.shared.directory.timeout": "45s",
        }

    def more_of_namenode(self, name: str) -> dict[str, str]:
        (other,) = (guest for guest in self.guests.values() if guest.name != name)
        power_off = f"nc -w 30 {other.switch} {POWER_PORT} </dev/null | grep off"
        return {"dfs__ha__fencing__methods": f"sshfence\nshell({power_off})"}

    def prepare_machines(self) -> None:
        super().prepare_machines()
        self.start_server()
        for name, guest in self.guests.items():
            guest.plug_in()
            self.boot(name)

    def start_server(self) -> None:
        """Starts the NFS server with the state that an earlier one has left."""
        state = self.root / "ganesha"
        state.mkdir(exist_ok=True)
        conf = state / "ganesha.conf"
        host = self.machines.hosts["nas"]
        conf.write_text(GANESHA.format(host=host, state=state, export=self.export))
        command = ["ganesha.nfsd", "-F", "-L", "STDERR", "-f", str(conf), "-p", f"{state}/pid"]
        self.machines.spawn("ganesha", "nas", command).wait_for_output("NFS SERVER INITIALIZED")

    def boot(self, name: str) -> None:
        source = f"{self.machines.hosts['nas']}:/nas"
        mount = f"mount -t nfs -o {self._options} {source} {MOUNT_POINT}"
        self.guests[name].boot(f"mkdir {MOUNT_POINT}", mount)

    def spawn_daemon(self, name: str, machine: str, role: str, conf: Mapping[str, str]) -> Process:
        return self.guests[machine].spawn(name, [*HDFSD, role], conf)

    def wait_for_namenode(self, name: str) -> None:
        probe = self.machines.on(None, ["nc", "-z", self.guests[name].host, str(NAMENODE_PORT)])
        self.machines.processes[f"namenode-{name}"].wait_for(
            "its port",
            lambda: subprocess.run(probe, capture_output=True, check=False).returncode == 0,
            COMMAND_S,
        )

    def must(self, machine: str | None, *words: str) -> str:
        if machine is None:
            return super().must(None, *words)
        return self.guests[machine].run([*HDFSD, *words], self.namenode_conf(machine))
