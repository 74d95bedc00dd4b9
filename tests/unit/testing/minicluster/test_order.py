"""The steps with which a local cluster starts."""

from __future__ import annotations

from hdfsd.testing.minicluster.layout import ClusterOptions, plan, port_names
from hdfsd.testing.minicluster.order import RunOnce, Start, start_steps


def steps(
    *, secure: bool = False, cluster_id: str | None = None, readdressed: bool = False, images: str
) -> str:
    options = ClusterOptions(journalnodes=1, datanodes=1, secure=secure)
    made = plan("/c", options, range(20_000, 20_000 + len(port_names(options))))
    found = start_steps(
        made, cluster_id=cluster_id, readdressed=readdressed, with_image=images.split()
    )
    return " ".join(
        step.what
        if isinstance(step, RunOnce)
        else "+".join(one.id for one in step.daemons) + ("" if isinstance(step, Start) else "?")
        for step in found
    )


def test_a_new_secure_cluster_waits_for_its_kdc_and_is_formatted() -> None:
    assert steps(secure=True, cluster_id="CID-1", images="nn2") == (
        "kdc kdc? jn1 formatZK jn1? format nn1 nn1? zkfc1 bootstrap nn2+zkfc2 dn1"
    )


def test_a_formatted_cluster_repeats_only_what_it_lacks() -> None:
    assert steps(images="nn1 nn2") == "jn1 jn1? nn1 nn1? zkfc1 nn2+zkfc2 dn1"
    assert steps(images="nn1", readdressed=True) == (
        "jn1 formatZK jn1? nn1 nn1? zkfc1 bootstrap nn2+zkfc2 dn1"
    )
