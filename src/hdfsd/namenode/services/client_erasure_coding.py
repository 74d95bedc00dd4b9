"""Driver. ClientProtocol, calls for erasure coding policies."""

from __future__ import annotations

from functools import lru_cache

from hdfsd.base.errors import HadoopIllegalArgument
from hdfsd.namenode.calls.checks import serves
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.namespace.mutate import erasure_coding as mutate_erasure_coding
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.state.tables.retained import EcPolicyRecord, ec_policy_name, schema_in
from hdfsd.namenode.state import ec_policies
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.erasure.policies import CODERS, REPLICATION, completed
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.messages import erasure_coding
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL

_REPLICATION_LAYOUT = Layout(REPLICATION, 1, 2, 1 << 20)
"""The layout that Hadoop assumes for the policy `replication` when it checks whether the cluster
has enough DataNodes and racks."""
_Added = erasure_coding.AddErasureCodingPoliciesResponseProto


@serves(CLIENT_PROTOCOL)
class ClientErasureCoding:
    """The handlers of erasure coding policies."""

    def __init__(self, context: HandlerContext) -> None:
        self._context = context

    def get_erasure_coding_policies(
        self, request: erasure_coding.GetErasureCodingPoliciesRequestProto, call: Call
    ) -> erasure_coding.GetErasureCodingPoliciesResponseProto:
        namespace = self._context.state.namespace
        policies = tuple(mutate_erasure_coding.policies(namespace))
        return _policies_reply(policies, tuple(map(namespace.retained.ec_state, policies)))

    def get_erasure_coding_policy(
        self, request: erasure_coding.GetErasureCodingPolicyRequestProto, call: Call
    ) -> erasure_coding.GetErasureCodingPolicyResponseProto:
        context = self._context
        who = context.who(call.caller)
        policy = query.erasure_coding_policy(context.state.namespace, who, request.src)
        message = None if policy is None else policy.message()
        return erasure_coding.GetErasureCodingPolicyResponseProto(ecPolicy=message)

    def get_erasure_coding_codecs(
        self, request: erasure_coding.GetErasureCodingCodecsRequestProto, call: Call
    ) -> erasure_coding.GetErasureCodingCodecsResponseProto:
        codecs = [erasure_coding.CodecProto(codec=name, coders=CODERS[name]) for name in CODERS]
        return erasure_coding.GetErasureCodingCodecsResponseProto(codec=codecs)

    def get_ec_topology_result_for_policies(
        self, request: erasure_coding.GetECTopologyResultForPoliciesRequestProto, call: Call
    ) -> erasure_coding.GetECTopologyResultForPoliciesResponseProto:
        state = self._context.state
        layouts = dict(map(self._named_layout, request.policies)) or ec_policies.enabled(state)
        result = ec_policies.verdict(state, layouts)
        return erasure_coding.GetECTopologyResultForPoliciesResponseProto(response=result)

    def _named_layout(self, name: str) -> tuple[str, Layout]:
        if (policy := self._context.state.namespace.retained.ec_policies.get(name)) is not None:
            return name, policy.layout
        if name.lower() == REPLICATION:
            return REPLICATION, _REPLICATION_LAYOUT
        raise HadoopIllegalArgument(f"The given erasure coding policy {name} does not exist.")

    def add_erasure_coding_policies(
        self, request: erasure_coding.AddErasureCodingPoliciesRequestProto, call: Call
    ) -> _Added:
        """Adds the valid policies, and reports an error for each of the others. After a failover, a
        retry is executed again, because the journal may have only some of its edits. Adding a
        policy twice is harmless."""
        earlier = self._context.earlier(call, lambda: self._add_policies(request, call))
        return self._add_policies(request, call) if earlier is None else earlier

    def _add_policies(
        self, request: erasure_coding.AddErasureCodingPoliciesRequestProto, call: Call
    ) -> _Added:
        context, answer = self._context, _Added()
        namespace, info = context.state.namespace, context.request(call)
        schemas = [schema_in(completed(policy)) for policy in request.ecPolicies]
        for schema in schemas:
            mutate_erasure_coding.check_schema(schema)
        context.refuse_in_safe_mode("Cannot add erasure coding policy")
        for policy, schema in zip(request.ecPolicies, schemas, strict=True):
            try:
                context.commit(mutate_erasure_coding.add(namespace, info, schema))
            except HadoopIllegalArgument as error:
                answer.responses.add(policy=policy, succeed=False, errorMsg=error.message)
            else:
                added = namespace.retained.ec_policies[ec_policy_name(schema)]
                answer.responses.add(policy=added.message(), succeed=True)
        return context.remember(call, answer)

    def remove_erasure_coding_policy(
        self, request: erasure_coding.RemoveErasureCodingPolicyRequestProto, call: Call
    ) -> erasure_coding.RemoveErasureCodingPolicyResponseProto:
        self._context.change(call, mutate_erasure_coding.remove, request.ecPolicyName)
        return erasure_coding.RemoveErasureCodingPolicyResponseProto()

    def enable_erasure_coding_policy(
        self, request: erasure_coding.EnableErasureCodingPolicyRequestProto, call: Call
    ) -> erasure_coding.EnableErasureCodingPolicyResponseProto:
        self._context.change(call, mutate_erasure_coding.enable, request.ecPolicyName)
        return erasure_coding.EnableErasureCodingPolicyResponseProto()

    def disable_erasure_coding_policy(
        self, request: erasure_coding.DisableErasureCodingPolicyRequestProto, call: Call
    ) -> erasure_coding.DisableErasureCodingPolicyResponseProto:
        self._context.change(call, mutate_erasure_coding.disable, request.ecPolicyName)
        return erasure_coding.DisableErasureCodingPolicyResponseProto()

    def set_erasure_coding_policy(
        self, request: erasure_coding.SetErasureCodingPolicyRequestProto, call: Call
    ) -> erasure_coding.SetErasureCodingPolicyResponseProto:
        path, name = request.src, request.ecPolicyName
        if not request.HasField("ecPolicyName"):
            name = self._context.state.namespace.limits.default_ec_policy
        self._context.change(call, mutate_erasure_coding.set_policy, path, name)
        return erasure_coding.SetErasureCodingPolicyResponseProto()

    def unset_erasure_coding_policy(
        self, request: erasure_coding.UnsetErasureCodingPolicyRequestProto, call: Call
    ) -> erasure_coding.UnsetErasureCodingPolicyResponseProto:
        self._context.change(call, mutate_erasure_coding.unset_policy, request.src)
        return erasure_coding.UnsetErasureCodingPolicyResponseProto()


@lru_cache(maxsize=1)
def _policies_reply(
    policies: tuple[EcPolicyRecord, ...], states: tuple[int, ...]
) -> erasure_coding.GetErasureCodingPoliciesResponseProto:
    answer = erasure_coding.GetErasureCodingPoliciesResponseProto()
    for policy, state in zip(policies, states, strict=True):
        answer.ecPolicies.add(state=state).MergeFrom(policy.message(whole=True))
    return answer
