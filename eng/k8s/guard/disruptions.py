"""What can happen during a trial. The versions of stock are all harmless, so no call may fail."""

import json

import kube
from kube import Json, eventually, expect, run
from scenarios import SYSTEM, matches, system

from .apps import GOOD, GUARD, NAMESPACE, PATIENCE_SECONDS, STOCK, condition, has_gate, is_ready
from .load import no_failed_call

OLD, HELD, NEWEST = 1, 2, 3
# No verdict comes while the scenario disrupts this trial.
LONG_TRIAL = "4m"


def release(build: int, replicas: int, guard: str) -> None:
    run(*STOCK.release(build, GOOD, f"--set=replicaCount={replicas}", guard=guard))


def await_old_pods_serving(count: int) -> None:
    """The old version's pods are ready and have no gate, and the new one is still on trial."""
    def check() -> None:
        ready = [pod for pod in STOCK.pods(OLD) if is_ready(pod)]
        expect(len(ready) == count, f"{len(ready)} of {count} old pods are ready")

    eventually(check, PATIENCE_SECONDS, pause=0.5)
    STOCK.await_gate(HELD, "Trial")
    expect(not any(map(has_gate, STOCK.pods(OLD))), "a pod of the old version has a gate")
    expect(all(has_gate(pod) and not is_ready(pod) for pod in STOCK.pods(HELD)), "a pod of the version on trial is not held")


def evict(pod: Json) -> None:
    """As kubectl drain does, whose cordon would leave the only node's pods nowhere to go."""
    name = pod["metadata"]["name"]
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name, "namespace": NAMESPACE}}
    run("kubectl", "create", "--raw", f"/api/v1/namespaces/{NAMESPACE}/pods/{name}/eviction", "-f", "-", stdin=json.dumps(eviction))


def crash(*names: str) -> None:
    """Kills the processes of these pods of the mesh, and waits until the kubelet has started them again."""
    def container_of(name: str) -> Json:
        return dict(kube.get(kube.resource("Pod", SYSTEM, name))["status"]["containerStatuses"][0])

    before = {name: container_of(name) for name in names}
    for container in before.values():
        run("ctr", "tasks", "kill", "--signal=SIGKILL", container["containerID"].removeprefix("containerd://"))

    def have_restarted() -> None:
        for name, container in before.items():
            expect(container_of(name)["restartCount"] > container["restartCount"], f"{name} has not restarted")

    eventually(have_restarted)


def leading_controller() -> str:
    """The lease's holder is POD_ID."""
    return system("get", "lease", "konsul-controller", "-o", "jsonpath={.spec.holderIdentity}").split("_")[0]


def leading_server() -> str:
    peers = system("exec", "konsul-server-0", "-c", "konsul-server", "--", "konsulctl", "raft", "peers")
    leaders = [row[1] for row in map(str.split, peers.splitlines()) if row[3:4] == ["leader"]]
    expect(leaders, f"no server leads:\n{peers}")
    return leaders[0]


def disrupted_trials() -> str:
    run(*STOCK.release(OLD, GOOD, "--set=replicaCount=2", "--wait", f"--timeout={PATIENCE_SECONDS}s"))
    with no_failed_call(STOCK.name) as calls:
        release(HELD, replicas=2, guard=LONG_TRIAL)
        await_old_pods_serving(2)

        # Kubernetes scales the versions in proportion, so the old one gets the new replica.
        release(HELD, replicas=3, guard=LONG_TRIAL)
        await_old_pods_serving(3)

        for pod in [STOCK.pods(OLD)[0], *STOCK.pods(HELD)]:
            evict(pod)
        await_old_pods_serving(3)

        release(NEWEST, replicas=3, guard="30s")
        STOCK.await_gate(NEWEST, "Trial")
        crash(leading_controller(), leading_server())
        gates = [condition(pod, GUARD) for pod in STOCK.pods(NEWEST)]
        expect(all(gate.get("status") != "True" for gate in gates), f"the trial ended with the crashes, or before them: {gates}")

        matches("found no regression", STOCK.await_gate(NEWEST, "Released"))
        kube.rolled_out(NAMESPACE, STOCK.name)
    expect(len(STOCK.pods(NEWEST)) == 3 and not STOCK.pods(OLD) + STOCK.pods(HELD), "the newest version has not replaced the others")
    STOCK.expect_unwritten()
    return f"{len(calls)} calls, none failed"
