"""Adapter. Two of Hadoop's routers in front of two clusters of hdfsd.

The nameservice `mycluster` has three NameNodes and is mounted at /a. The nameservice `single` has
one without HA and is mounted at /b. The site files list the routers as the nameservice `fed`.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from hdfsd.testing.minicluster import secure_site
from hdfsd.testing.minicluster.realm import NAME, Realm
from tests.conftest import missing
from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HDFSD, NAMESERVICE, UNATTENDED, Hadoop, write_conf
from tests.interop.java_shell import JavaShell
from tests.interop.security.secure_cluster import SecureCluster, java_options
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.ports import free_ports

ROUTER = "org.apache.hadoop.hdfs.server.federation.router.DFSRouter"
PROVIDERS = "org.apache.hadoop.hdfs.server.namenode.ha"
IN_TURN = f"{PROVIDERS}.ConfiguredFailoverProxyProvider"
PRINCIPAL = "router/localhost"
ROUTERS = ("router1", "router2")
KINDS = dict.fromkeys(("jn0", "nn1", "nn2", "dn0"), HDFSD)
ON_LOCALHOST = ("unshare", "--uts", "sh", "-c", 'hostname localhost && exec "$@"', "-")
"""The prefix of a router's command. Its redirects name the machine, and it listens on loopback."""


class Federation:
    """The daemons of both nameservices, the routers, and a ZooKeeper for their state."""

    def __init__(self, hadoop: Hadoop, realm: Realm | None) -> None:
        jars = hadoop.lib.with_name("router")
        if not any(jars.glob("hadoop-hdfs-rbf-*.jar")):
            missing("no jars of Hadoop's router: make soak-setup downloads them")
        if subprocess.run([*ON_LOCALHOST, "true"], capture_output=True, check=False).returncode:
            missing("a host name of its own for the router needs root")
        for pages in ("router", "static"):  # The jar has no pages, and the router needs these.
            (hadoop.root / "pages/webapps" / pages).mkdir(parents=True)
        hadoop.class_path += [jars / "*", hadoop.root / "pages"]
        self.hadoop, self.realm = hadoop, realm
        self.cluster = cluster = (
            MixedCluster(hadoop, KINDS)
            if realm is None
            else SecureCluster(hadoop, KINDS, realm, {})
        )
        self.scheme = "http" if realm is None else "https"
        self.user = "root" if realm is None else "router"
        """The routers' user, who is a superuser."""
        for name in (*ROUTERS, "nn3", "nn9", "dn9"):
            cluster.ports[name] = dict(zip(("rpc", "http", "data"), free_ports(3)))
        cluster.core_site |= {
            f"hadoop.proxyuser.{self.user}.hosts": "127.0.0.1",
            f"hadoop.proxyuser.{self.user}.users": "*",
            "hadoop.caller.context.enabled": "true",
            "hadoop.caller.context.max.size": "256",
        }
        if realm is not None:
            realm.add(PRINCIPAL)
            cluster.core_site["hadoop.user.group.static.mapping.overrides"] += ";router=supergroup"
        cluster.hdfs_site |= self._shared_keys()
        for name in ("nn9", "dn9"):
            cluster.own_settings[name] = {"dfs.internal.nameservices": "single"}
        for name in ("nn1", "nn2", "nn3", "nn9"):
            cluster.own_settings[name] |= {
                "dfs.nameservice.id": "single" if name == "nn9" else NAMESERVICE,
                "hdfs.audit.logger": "INFO,console",
            }
        cluster.own_settings["client"] = {"dfs.nameservice.id": NAMESERVICE}
        cluster.conf = cluster.conf_of("client")

    def _shared_keys(self) -> dict[str, str]:
        cluster = self.cluster
        values = {
            "dfs.nameservices": f"{NAMESERVICE},single,fed",
            "dfs.internal.nameservices": NAMESERVICE,
            f"dfs.ha.namenodes.{NAMESERVICE}": "nn1,nn2,nn3",
            "dfs.ha.namenodes.single": "nn9",
            "dfs.ha.namenodes.fed": ",".join(ROUTERS),
            "dfs.client.failover.proxy.provider.fed": IN_TURN,
            "dfs.client.failover.sleep.max.millis": "2000",
            "dfs.client.failover.random.order": "false",
            "dfs.namenode.state.context.enabled": "true",
            "dfs.namenode.accesstime.precision": "0",
            f"dfs.namenode.shared.edits.dir.{NAMESERVICE}": cluster.hdfs_site.pop(
                "dfs.namenode.shared.edits.dir"
            ),
            "dfs.federation.router.admin-address": cluster.at("router1", "data"),
        }
        for service, name in [(NAMESERVICE, "nn3"), ("single", "nn9")] + [
            ("fed", router) for router in ROUTERS
        ]:
            suffix = f"{service}.{name}"
            values[f"dfs.namenode.rpc-address.{suffix}"] = cluster.at(name)
            values[f"dfs.namenode.{self.scheme}-address.{suffix}"] = cluster.at(name, "http")
            values[f"dfs.namenode.name.dir.{suffix}"] = f"file://{cluster.directory(name)}"
        if self.realm is not None:
            # The other federation shows that repeated calls do not need this key.
            values["dfs.namenode.ip-proxy-users"] = self.user
            values["dfs.federation.router.kerberos.principal"] = f"{PRINCIPAL}@{NAME}"
        return values

    def _router_keys(self, name: str) -> dict[str, str]:
        cluster = self.cluster
        watched = [f"{NAMESERVICE}.nn{number}" for number in (1, 2, 3)] + ["single.nn9"]
        values = {
            "rpc-address": cluster.at(name),
            "rpc-bind-host": "127.0.0.1",
            "admin-address": cluster.at(name, "data"),
            "admin-bind-host": "127.0.0.1",
            f"{self.scheme}-address": cluster.at(name, "http"),
            "default.nameserviceId": NAMESERVICE,
            "monitor.namenode": ",".join(watched),
            "monitor.localnamenode.enable": "false",
            "heartbeat.interval": "2000",
            "safemode.extension": "1s",
            "cache.ttl": "2s",
            "dn-report.cache-expire": "2s",
            "quota.enable": "true",
            "quota-cache.update.interval": "2s",
            "observer.read.default": "true",
        }
        if self.realm is not None:
            values |= {
                "keytab.file": str(self.realm.keytab(PRINCIPAL)),
                "kerberos.internal.spnego.principal": f"HTTP/localhost@{NAME}",
            }
        resolvers = "org.apache.hadoop.hdfs.server.federation.resolver"
        values["file.resolver.client.class"] = f"{resolvers}.MultipleDestinationMountTableResolver"
        return {f"dfs.federation.router.{key}": value for key, value in values.items()} | {
            "hadoop.zk.address": cluster.at("zk"),
            "zk-dt-secret-manager.zkConnectionString": cluster.at("zk"),
            "zk-dt-secret-manager.zkAuthType": "none",
        }

    def start(self) -> None:
        cluster = self.cluster
        MixedCluster.start_zookeeper(cluster)  # The routers' store is not the subject: no SASL.
        cluster.launch_all(HDFSD)
        cluster.kind_of |= dict.fromkeys(("nn3", "nn9", "dn9"), HDFSD)
        cluster.prepare("nn9", "-format", *UNATTENDED)
        cluster.prepare("nn3", "-bootstrapStandby", *UNATTENDED)
        cluster.start("nn3", "nn9", "dn9")
        cluster.wait_until_serving("nn2")
        self.transition("Active", "nn1")
        for name in ROUTERS:
            self.launch_router(name)
        self.shell = JavaShell(self.hadoop, self.client_conf("java"), cluster.local)
        self.wait_for_routers()
        for mount, service in (("/a", NAMESERVICE), ("/b", "single")):
            self.shell.must("dfsrouteradmin", "-add", mount, service, f"/at{mount}")
        for name, directory in (("nn1", "/at/a"), ("nn9", "/at/b")):
            self.direct(name, "-mkdir", "-p", directory)
            self.direct(name, "-chmod", "777", directory)
        for name in ROUTERS:
            self.wait_until(
                f"{name} knows the mounts and both DataNodes",
                ("dfs", "-ls", f"hdfs://{cluster.at(name)}/b"),
            )
            self.wait_for_bean(name, {"NumLiveNodes": 2})

    def launch_router(self, name: str) -> None:
        self.cluster.own_settings[name] = self._router_keys(name)
        command = self.hadoop.command(self.cluster.conf_of(name), ROUTER, heap="512m")
        env = {}
        if self.realm is not None:
            # The router's fsck uses the JVM's own trust store and ticket cache.
            store = secure_site.client_tls(str(self.cluster.conf_files[0].parent))
            env = {"KRB5CCNAME": f"FILE:{self.realm.kinit(PRINCIPAL)}"} | java_options(
                self.realm,
                f"-Djavax.net.ssl.trustStore={store['ssl.client.truststore.location']}",
                f"-Djavax.net.ssl.trustStorePassword={secure_site.STORE_PASSWORD}",
            )
        self.cluster.processes.start(name, [*ON_LOCALHOST, *command], cwd=self.hadoop.root, env=env)

    def wait_for_routers(self) -> None:
        for name in ROUTERS:
            self.cluster.processes[name].wait_for_port(self.cluster.ports[name]["http"])
            self.wait_until(
                f"{name} takes changes",
                ("dfs", "-mkdir", "-p", f"hdfs://{self.cluster.at(name)}/at"),
            )

    def client_conf(self, name: str, further: Mapping[str, str] | None = None) -> Path:
        """Writes the site files of a client whose default file system is the routers."""
        cluster = self.cluster
        core = cluster.core_site | {"fs.defaultFS": "hdfs://fed"}
        conf = write_conf(
            cluster.root / "conf" / name, core, cluster.hdfs_site | dict(further or {})
        )
        for file in cluster.conf_files:
            shutil.copy(file, conf)
        return conf

    def transition(self, state: str, namenode: str) -> None:
        force = ["--forceactive"] if state == "Active" else []
        words = ("haadmin", "-ns", NAMESERVICE, f"-transitionTo{state}", *force, namenode)
        self.cluster.shell_of(HDFSD).must(*words)

    def active(self) -> str:
        ask = ("haadmin", "-ns", NAMESERVICE, "-getServiceState", "nn1")
        return "nn1" if self.cluster.shell_of(HDFSD).run(*ask).out.strip() == "active" else "nn2"

    def direct(self, namenode: str, *words: str) -> str:
        """Runs a command of our shell against one NameNode, without a router."""
        return self.cluster.shell_of(HDFSD).must("dfs", *self.cluster.only(namenode), *words)

    def ours(self, *words: str, stdin: bytes = b"") -> str:
        """Runs one of our commands against the routers."""
        return output_of(run_hdfsd("--config", str(self.shell.conf), *words, stdin=stdin))

    def wait_until(self, what: str, words: tuple[str, ...]) -> None:
        self.cluster.processes.wait_for(what, lambda: self.shell.run(*words).code == 0)

    def curl(self, router: str, target: str, *options: str) -> str:
        """Returns the body of a router's answer, after redirects."""
        url = f"{self.scheme}://{self.cluster.at(router, 'http')}{target}"
        if isinstance(self.cluster, SecureCluster):
            options += ("--negotiate", "-u", ":", "--cacert", str(self.cluster.ca_file))
        else:
            url += f"&user.name={os.environ['HADOOP_USER_NAME']}"
        command = ["curl", "-sSL", "--noproxy", "*", *options, url]
        return output_of(subprocess.run(command, capture_output=True, check=False))

    def bean(self, router: str) -> dict[str, Any]:
        """Returns a router's summary of the federation."""
        answer = self.curl(router, "/jmx?qry=Hadoop:service=Router,name=FederationState")
        bean: dict[str, Any] = json.loads(answer)["beans"][0]
        return bean

    def wait_for_bean(self, router: str, wanted: Mapping[str, object]) -> None:
        self.cluster.processes.wait_for(
            f"{router} shows {wanted}", lambda: wanted.items() <= self.bean(router).items()
        )

    def wait_for_state(self, namenode: str, state: str) -> None:
        """Waits until the routers' store has this state of a NameNode."""

        def is_known() -> bool:
            rows = [
                row for name in ROUTERS for row in json.loads(self.bean(name)["Namenodes"]).values()
            ]
            return {row["state"] for row in rows if row["namenodeId"] == namenode} == {state}

        self.cluster.processes.wait_for(f"the routers know that {namenode} is {state}", is_known)

    def audited(self, namenode: str, command: str, path: str) -> list[str]:
        """Returns a NameNode's audit lines about a path."""
        wanted = f"\tcmd={command}\tsrc={path}\t"
        return [line for line in self.cluster.log(namenode).splitlines() if wanted in line]
