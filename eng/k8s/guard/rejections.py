"""A rejection outlasts what happens to a Deployment afterwards."""

import time

import kube
from kube import eventually, expect, run
from scenarios import matches, output_of

from .apps import FAULTY, GUARD, KONSULCTL, LEDGER, NAMESPACE, PATIENCE_SECONDS, condition, is_ready
from .disruptions import evict
from .installation import install_app
from .load import FROM_WEB, Call, steady_calls

OLD, REJECTED = 1, 2
ABSENCE_SECONDS = 40


def await_only(version: str, calls: list[Call]) -> None:
    def check() -> None:
        latest = {call.version for call in calls[-60:]}
        expect(latest == {version}, f"the calls go to {latest}, and not only to {version}")

    eventually(check, PATIENCE_SECONDS, pause=1)


def await_rejected_pod() -> None:
    def check() -> None:
        states = [(condition(pod, "ContainersReady").get("status"), condition(pod, GUARD).get("reason")) for pod in LEDGER.pods(REJECTED)]
        expect(states == [("True", "Rejected")], f"the rejected version's pods are {states}")

    eventually(check, PATIENCE_SECONDS, pause=1)
    expect(not any(map(is_ready, LEDGER.pods(REJECTED))), "the gate of the rejected version has opened")


def scale(replicas: int) -> None:
    run("kubectl", "-n", NAMESPACE, "scale", "deployment", LEDGER.name, f"--replicas={replicas}")


def old_pod_is_away(calls: list[Call]) -> None:
    """Its ReplicaSet still wants a pod, but a quota refuses it."""
    quota = kube.resource("ResourceQuota", NAMESPACE, "no-pods", spec={"hard": {"pods": "0"}})
    kube.apply(quota)
    eventually(lambda: expect(kube.get(quota).get("status", {}).get("hard"), "the quota is not in force"))
    evict(LEDGER.pods(OLD)[0])
    await_only("faulty", calls)
    time.sleep(ABSENCE_SECONDS)
    await_rejected_pod()
    matches("^1 (.|\n)*serves as the last resort", LEDGER.rollout("status", REJECTED))

    kube.delete(quota)
    await_only("good", calls)


def scaled_to_zero_and_back(calls: list[Call]) -> None:
    """Kubernetes brings back only the newest ReplicaSet."""
    scale(0)
    eventually(lambda: expect(not LEDGER.pods(OLD) + LEDGER.pods(REJECTED), "pods are left"), PATIENCE_SECONDS, pause=1)
    scale(1)
    matches("was rejected, but serves as the last resort", LEDGER.await_gate(REJECTED, "LastResort"))
    await_only("faulty", calls)
    LEDGER.await_description("VersionLastResort")
    matches("^1 ", LEDGER.rollout("status", REJECTED, "--watch"))
    matches("of guarded/ledger was rejected.*serves as the last resort", output_of(*KONSULCTL, "check"))


def lasting_rejection() -> None:
    install_app(LEDGER)
    with steady_calls(FROM_WEB, LEDGER.name) as calls:
        run(*LEDGER.release(REJECTED, FAULTY))
        await_rejected_pod()
        old_pod_is_away(calls)

        evict(LEDGER.pods(REJECTED)[0])
        calls.clear()
        await_rejected_pod()
        time.sleep(10)
        expect({call.version for call in calls} == {"good"}, "the evicted version got a new trial")

        scaled_to_zero_and_back(calls)
        LEDGER.roll_back()
        await_only("good", calls)
