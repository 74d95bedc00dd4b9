"""Former arguments, attributes and methods of released classes keep working."""

from __future__ import annotations

import pickle
from dataclasses import FrozenInstanceError, replace
from importlib import import_module
from operator import attrgetter
from types import SimpleNamespace
from typing import Any

import pytest

from hdfsd.compat import read_table
from hdfsd.compat.members import resolve
from hdfsd.wire.messages import client_namenode
from tests.interface.test_python_names import python
from tests.support.fakes.small_namenode import HandlerRig, call, settings

ROWS = [line.split("\t") for line in read_table("members").splitlines()]


def released(reference: str) -> Any:
    """Returns an object by a name that the type checker need not know."""
    return resolve(f"hdfsd.{reference}")


def test_every_line_of_the_table_leads_to_something() -> None:
    assert len({(module, former) for module, former, _ in ROWS}) == len(ROWS)
    for module, former, meaning in ROWS:
        assert import_module(module).__name__ == module
        if former == "*":
            import_module(meaning)
        else:
            attrgetter(former.removesuffix(".*"))(import_module(module))
        if ":" in meaning:
            resolve(meaning.removeprefix("@"))


def test_a_former_field_can_be_passed_read_assigned_and_replaced() -> None:
    block_settings = released("blocks.settings:BlockSettings")
    settings = block_settings(max_streams=7)
    assert (settings.streams_max, settings.max_streams) == (7, 7)
    settings.max_streams = 8
    assert settings == block_settings(streams_max=8)
    assert replace(settings, max_streams=9).streams_max == 9
    assert pickle.loads(pickle.dumps(settings)).max_streams == 8


def test_the_former_threshold_of_columns_is_one_of_the_sizes() -> None:
    settings = released("blocks.settings:BlockSettings")(column_rows_min=7)
    assert (settings.column_rows_min, settings.sizes.block_columns_from) == (7, 7)
    settings.column_rows_min = 8
    assert replace(settings).sizes.block_columns_from == 8
    assert released("blocks.manager:STEP_LOST") == 250


def test_a_frozen_class_stays_frozen() -> None:
    limits = released("namespace.inode:Limits")()
    with pytest.raises((FrozenInstanceError, TypeError)):
        limits.committed_blocks_allowed = 1
    assert limits.committed_blocks_allowed == 0


def test_a_stage_can_be_assigned_as_an_attribute_of_the_policy() -> None:
    policy = released("rpc.policy:CallPolicy")()
    policy.gate, policy.hold = print, max
    assert (policy.stages.check_state, policy.stages.hold, policy.gate) == (print, max, print)


def test_a_pickle_finds_a_function_by_its_former_names() -> None:
    program = "import pickle; print(pickle.loads(b'chdfsd.cli.dfs\\nmain\\n.').__module__)"
    assert python("-c", program) == "hdfsd.cli.dfs.shell\n"


def test_present_names_load_no_retired_code() -> None:
    program = """
import hdfsd.cli.dfs.shell, hdfsd.daemons.namenode.daemon, hdfsd.daemons.datanode, sys
print(*sorted(name for name in sys.modules if name.startswith("hdfsd.compat.")))
"""
    assert python("-c", program) == "hdfsd.compat.members\n"


def test_settings_that_have_moved_into_a_group_keep_their_flat_names() -> None:
    limits = released("namespace.inode:Limits")(default_policy_id=2, lease_hard_limit_ms=5)
    limits = replace(limits, storage_policies_enabled=False)
    assert (limits.policies.default_policy, limits.policies.enabled) == ("COLD", False)
    assert (limits.default_policy_id, limits.lease.hard_limit_ms) == (2, 5)
    blocks = released("blocks.settings:BlockSettings")(safemode_threshold=1, finds_slow_disks=True)
    blocks.safemode_min_datanodes = 3
    assert (blocks.safemode.threshold, blocks.safemode.datanodes_min) == (1, 3)
    assert blocks.finds_slow_disks


def test_the_settings_of_daemons_keep_their_former_groups() -> None:
    conf = released("base.config:Configuration").parse(
        [], {"fs.defaultFS": "hdfs://a:1", "dfs.replication.max": "9"}
    )
    own = released("base.settings:NameNodeSettings").of_namenode(conf, "", "")
    assert (own.replication.maximum, own.lease.hard_limit_ms) == (9, 1_200_000)
    own = replace(own, replication=replace(own.replication, minimum=2), superuser_group="ops")
    own = replace(own, safemode=replace(own.safemode, extension_ms=7))
    limits = released("namenode.views:namespace_limits")(own)
    blocks = released("namenode.views:block_settings")(own)
    assert (limits.replication_min, limits.replication_max, limits.supergroup) == (2, 9, "ops")
    assert (blocks.replication_min, blocks.safemode_extension_ms) == (2, 7)
    node = released("base.settings:DataNodeSettings").from_configuration(conf)
    node = replace(node, socket_timeout_ms=5)
    assert released("datanode.peers:TransferSettings").of(node).timeout_ms == 5


def test_a_former_parameter_is_still_accepted() -> None:
    policy, principals = released("rpc.policy:CallPolicy")(), SimpleNamespace(look_up=max, of=min)
    handler_context = released("namenode.rpc_servers:handler_context")
    context = handler_context(settings(), None, None, principals, policy=policy)
    assert (context.state, policy.stages.look_up) == (None, max)
    assert policy.stages.repeat is not None
    assert released("image.inodes:InodeUnpacker")(None, None, where="fsimage_1")


def test_a_retired_function_is_imported_from_its_former_module() -> None:
    program = """
from hdfsd.namespace.retained import BUILT_IN_EC_POLICIES
from hdfsd.namespace.state.retained import *
from hdfsd.base.settings import DataNodeSettings
print(schema_of(BUILT_IN_EC_POLICIES[0]).data_units, DataNodeSettings.__module__)
"""
    assert python("-c", program) == "6 hdfsd.config.settings.datanode\n"


def test_the_modules_of_every_edit_have_no_hook_for_attributes() -> None:
    """Python does not optimise accesses to a module that has `__getattr__`."""
    program = """
from hdfsd.namespace import apply
from hdfsd.namespace.state import removal, snapshot_history, usage
print([one for one in (apply.ops, removal, snapshot_history, usage) if "__getattr__" in vars(one)])
"""
    assert python("-c", program) == "[]\n"


def test_a_subclass_of_the_client_service_can_call_the_handler_that_it_overrides() -> None:
    service, rig = released("namenode.client_service:ClientService"), HandlerRig()

    class Hiding(service):  # type: ignore[misc, valid-type]
        def get_file_info(self, request: Any, call: Any) -> Any:
            return super().get_file_info(type(request)(src="/missing"), call)

    hiding = Hiding(rig.context, rig.settings.server_defaults, rig.images)
    root = client_namenode.GetFileInfoRequestProto(src="/")
    assert not hiding.get_file_info(root, call()).HasField("fs")
    assert service.get_file_info(hiding, root, call()).HasField("fs")
