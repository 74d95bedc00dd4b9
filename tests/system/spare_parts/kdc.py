"""Adapter. The KDC of a secure cluster. Daemons and commands reach it through an unreliable port.

The daemons' own tickets outlast the test. They also hold one for a further principal of NameNodes,
which is so brief that they ask the KDC during each outage.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from hdfsd.base.config.protection.security import KRB5_CONF_KEY, Role
from hdfsd.protocol.wire.messages import namenode
from hdfsd.protocol.wire.services import NAMENODE_PROTOCOL
from hdfsd.testing.minicluster.processes import is_listening
from hdfsd.testing.minicluster.realm import NAME, Realm
from tests.support.real.mini_cluster import SMALL
from tests.support.real.rpc_calls import call, state_at
from tests.support.real.unreliable_port import UnreliablePort
from tests.system.spare_parts.outside import NAMED, Service
from tests.system.spare_parts.table import Cell, Moment, Outage, Promise

SLOW_S = 0.3
NO_TICKETS = "A daemon does not start without the KDC"
WITHOUT_STANDBY = Cell(
    NAMED.rule,
    NAMED.cure,
    forbidden=dict.fromkeys((Promise.CHECKPOINTS, Promise.FAILS_OVER), NO_TICKETS),
)


class Kdc(Service):
    NAME = "KDC"
    CELLS = {
        **Service.CELLS,
        (Outage.REFUSING, Moment.START): WITHOUT_STANDBY,
        (Outage.SILENT, Moment.START): WITHOUT_STANDBY,
    }

    def set_up(self) -> None:
        self.request.getfixturevalue("kerberos")
        realm, krb5_conf = Realm(self.root / "cluster/security", port=0), self.root / "krb5.conf"
        realm.create(["brief/localhost"])
        realm.administer("modprinc -maxlife 10s brief/localhost")
        krb5_conf.write_text(f"include {realm.krb5_conf}\n")
        brief = {f"{Role.NAMENODE.principal_key}.brief": f"brief/localhost@{NAME}"}
        self.start_cluster(*SMALL, "--secure", keys={KRB5_CONF_KEY: krb5_conf, **brief})
        port = self.cluster.realm.port
        self.port = self.stack.enter_context(UnreliablePort(port))
        changed = realm.krb5_conf.read_text().replace(f":{port}", f":{self.port.port}")
        krb5_conf.with_suffix(".new").write_text(changed)
        krb5_conf.with_suffix(".new").replace(krb5_conf)
        self._crashed = self.stack.enter_context(ExitStack())

    @property
    def label(self) -> str:
        return "The tickets last for another"

    def spoil(self, state: Outage, moment: Moment) -> None:
        self.disturb(state)
        if moment is Moment.START:
            self.cluster.kill("nn2")
            if state is Outage.SLOW:
                self.cluster.wait_for_state("nn2", "STANDBY")

    def disturb(self, outage: Outage) -> None:
        self.port.set(
            refuses=outage is Outage.REFUSING, is_silent=outage is Outage.SILENT, delay_s=SLOW_S
        )

    def restore(self) -> None:
        self.port.set(refuses=True)  # This ends the connections whose requests were swallowed.
        self.port.set()
        self._crashed.close()

    @contextmanager
    def crashed(self, namenode: str) -> Iterator[None]:
        """Keeps the NameNode down until the KDC is back."""
        self._crashed.enter_context(self.cluster.without(namenode))
        yield

    def check_refusal(self, promise: Promise) -> None:
        assert not is_listening(self.cluster.address("nn2").port)

    def check_serves(self) -> None:
        self.write_file()
        found = self.cluster.must("dfs", "-cat", *self.files)
        assert found.encode() == b"".join(self.files.values())

    def wait_for_checkpoint(self, active: str) -> None:
        address, login = self.cluster.address(active), self.cluster.login
        request = namenode.GetTransactionIdRequestProto()
        before = call(address, NAMENODE_PROTOCOL, "getTransactionId", request, login).txId

        def is_saved() -> bool:
            self.cluster.must("dfs", "-mkdir", "-p", f"/changes/{next(self._numbers)}/a/b/c/d")
            method = "getMostRecentCheckpointTxId"
            request = namenode.GetMostRecentCheckpointTxIdRequestProto()
            return bool(call(address, NAMENODE_PROTOCOL, method, request, login).txId > before)

        self.cluster.wait_for(f"a checkpoint on {active}", is_saved)

    def is_whole(self) -> bool:
        """A NameNode that was down serves only once it has new tickets."""
        login = self.cluster.login
        states = {state_at(self.cluster.address(one), login) for one in ("nn1", "nn2")}
        return states == {"ACTIVE", "STANDBY"}


PART = Kdc
