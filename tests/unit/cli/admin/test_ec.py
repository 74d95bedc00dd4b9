"""`hdfsd ec` with the handlers of a NameNode: the output and exit codes of Hadoop's ECAdmin."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import count
from pathlib import Path

import pytest

from hdfsd.cli.admin.ec import main
from hdfsd.protocol.wire.messages import acl, client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS
from tests.support.fakes.daemon_calls import ONE, daemon_calls
from tests.support.fakes.small_namenode import HandlerRig

Run = Callable[[str], tuple[int, str, str]]
POLICIES = """<configuration><layoutversion>1</layoutversion>
<schemas><schema id="a"><codec>XOR</codec><k>2</k><m>1</m></schema></schemas>
<policies>
  <policy><schema>a</schema><cellsize>4096</cellsize></policy>
  <policy><schema>a</schema><cellsize>8388608</cellsize></policy>
</policies></configuration>"""


@pytest.fixture
def run(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Iterator[Run]:
    """Runs the command on a NameNode with three DataNodes in one rack, and the directory /d/e."""
    rig, call_ids = HandlerRig(), count()
    rig.add_nodes("dn1", "dn2", "dn3")
    mode = acl.FsPermissionProto(perm=0o755)
    rig.ask(
        "mkdirs", client_namenode.MkdirsRequestProto(src="/d/e", masked=mode, createParent=True)
    )

    def run(words: str) -> tuple[int, str, str]:
        return main([*ONE, *words.split()]), *capsys.readouterr()

    with daemon_calls(monkeypatch) as calls:
        for name, method in PROTOCOLS[CLIENT_PROTOCOL].methods.items():
            calls.answers[name] = lambda request, handler=method.handler: rig.ask(
                handler, request, call_id=next(call_ids)
            )
        yield run


def test_the_life_of_a_user_defined_policy(run: Run, tmp_path: Path) -> None:
    (tmp_path / "policies.xml").write_text(POLICIES, encoding="utf-16")
    assert run(f"-addPolicies -policyFile {tmp_path}/policies.xml")[:2] == (
        0,
        "Add ErasureCodingPolicy XOR-2-1-4k succeed.\n"
        "Add ErasureCodingPolicy XOR-2-1-8192k failed and error message is Cell size 8388608"
        " should not exceed maximum 4194304 bytes\n",
    )
    for command, said, state in (
        ("-enablePolicy", " is enabled", "ENABLED"),
        ("-disablePolicy", " is disabled", "DISABLED"),
        ("-removePolicy", "is removed", "REMOVED"),
    ):
        expected = (0, f"Erasure coding policy XOR-2-1-4k{said}\n")
        assert run(f"{command} -policy XOR-2-1-4k")[:2] == expected
        assert run("-listPolicies")[1].splitlines()[-1] == (
            "ErasureCodingPolicy=[Name=XOR-2-1-4k, Schema=[ECSchema=[Codec=xor, numDataUnits=2,"
            f" numParityUnits=1]], CellSize=4096, Id=64], State={state}"
        )


def test_the_policy_of_a_directory(run: Run) -> None:
    code, out, _ = run("-setPolicy -path /d")
    assert (code, out.splitlines()[0]) == (0, "Set default erasure coding policy on /d")
    assert "will not automatically convert existing files" in out
    assert run("-getPolicy -path /d/e") == (0, "RS-6-3-1024k\n", "")
    assert run("-setPolicy -path /d/e -replicate")[0] == 0
    assert run("-getPolicy -path /d/e")[1] == "The erasure coding policy of /d/e is unspecified\n"
    assert run("-unsetPolicy -path /d/e") == (0, "Unset erasure coding policy from /d/e\n", "")


def test_a_cluster_that_is_too_small(run: Run) -> None:
    assert run("-verifyClusterSetup")[:2] == (
        2,
        "9 DataNodes are required for the erasure coding policies: RS-6-3-1024k. The number of"
        " DataNodes is only 3.\n",
    )
    code, _, err = run("-enablePolicy -policy XOR-2-1-1024k")
    assert code == 0
    assert "Reason: 3 racks are required for the erasure coding policies: XOR-2-1-1024k" in err


def test_codecs(run: Run) -> None:
    assert "\tRS [RS_NATIVE, RS_JAVA]" in run("-listCodecs")[1].splitlines()


@pytest.mark.parametrize(
    ("words", "code", "text"),
    [
        ("-getPolicy", 1, "Please specify the path with -path."),
        ("-listPolicies more", 1, "-listPolicies: Too many arguments"),
        ("-getPolicy -path /none", 2, "Path not found: /none"),
        ("-unsetPolicy -path /d", 2, "NoECPolicySetException: No erasure coding policy explicitly"),
        ("-setPolicy -path /d -policy x -replicate", 2, "cannot been used at the same time"),
        ("-setPolicy -path /d -policy RS-3-2-1024k", 3, "policies: [RS-6-3-1024k]"),
        ("-removePolicy -policy RS-6-3-1024k", 2, "RS-6-3-1024k cannot be removed"),
    ],
)
def test_refusals(run: Run, words: str, code: int, text: str) -> None:
    found, _, err = run(words)
    assert (found, text in err) == (code, True), err
