"""Versions whose harm is no 500 to a meshed caller, and trouble that is not the version's."""

import json
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from kube import Failure, eventually, expect, run
from scenarios import matches, output_of

from .apps import CART, CUTTING, FAULTY, GOOD, KONSULCTL, NAMESPACE, PATIENCE_SECONDS, PORTAL, QUOTES, SEARCH, condition, is_ready
from .balancer import balanced_calls, open_web_socket
from .installation import install_app
from .load import FROM_WEB, failures, steady_calls

MAX_FAILED_CALLS = 125
OUTAGE_SECONDS = 20


def failing_probe() -> str:
    """The chart's liveness probe fails with its readiness probe, so the pod restarts too. Its second trial passes."""
    install_app(SEARCH)
    with steady_calls(FROM_WEB, SEARCH.name) as calls:
        run(*SEARCH.release(2, GOOD, guard="1m"))
        SEARCH.await_gate(2, "Trial")

        def fail_until_rejected() -> None:
            with suppress(Failure):
                SEARCH.execute(2, "touch", "/tmp/down")
            matches("^1 (.|\n)*unhealthy", SEARCH.rollout("status", 2))

        time.sleep(OUTAGE_SECONDS)
        eventually(fail_until_rejected, PATIENCE_SECONDS, pause=3)
        matches("unhealthy.*konsulctl rollout retry", SEARCH.await_gate(2, "Rejected"))
        expect(all(map(is_ready, SEARCH.pods(1))), "the old pod of search was replaced")

        eventually(lambda: SEARCH.execute(2, "rm", "-f", "/tmp/down"))
        eventually(lambda: matches("^0 ", SEARCH.rollout("retry", 2)), PATIENCE_SECONDS, pause=3)
        matches("found no regression", SEARCH.await_gate(2, "Released"))
    return f"search: {len(failures(calls))} of {len(calls)} calls failed"


def behind_a_cloud_balancer() -> str:
    """Only the pods' own sidecars see these calls. A rejected pod closes its connections, and fails the balancer's check."""
    install_app(PORTAL)
    with balanced_calls(PORTAL) as calls:
        run(*PORTAL.release(2, FAULTY, guard="1m"))
        PORTAL.await_gate(2, "Trial")
        with open_web_socket(PORTAL.pods(2)[0]["status"]["podIP"]) as kept:
            matches(r"found a regression\. .*outside the mesh.* failed", PORTAL.await_gate(2, "Rejected"))
            kept.settimeout(30)
            with suppress(ConnectionResetError):
                expect(kept.recv(1) == b"", "the rejected pod has kept a WebSocket")

        failed = len(failures(calls))
        calls.clear()
        time.sleep(10)
        expect({call.version for call in calls} == {"good"} and not failures(calls), f"the rejected pod gets calls: {failures(calls)}")
        expect(failed < MAX_FAILED_CALLS, f"{failed} calls from the balancer failed")
        expect(condition(PORTAL.pods(2)[0], "ContainersReady")["status"] == "True", "the rejected pod fails the kubelet's probes")

        run(*PORTAL.release(3, CUTTING, guard="1m"))
        matches(r"found a regression\. .*were cut off", PORTAL.await_gate(3, "Rejected"))
    return f"portal: {failed} calls failed"


def with_session_affinity() -> str:
    """The only client's calls all go to one version. Whichever that is, the trial reaches a verdict."""
    install_app(CART)
    run("kubectl", "-n", NAMESPACE, "patch", "service", CART.name, "-p", json.dumps({"spec": {"sessionAffinity": "ClientIP"}}))
    with steady_calls(FROM_WEB, CART.name) as calls:
        run(*CART.release(2, FAULTY, guard="1m"))
        matches(r"found a regression\. .*failed", CART.await_gate(2, "Rejected"))
        failed = len(failures(calls))
        run(*CART.release(3, GOOD, guard="1m"))
        matches("found no regression", CART.await_gate(3, "Released"))
    expect(failed < 2 * MAX_FAILED_CALLS, f"{failed} calls with affinity failed")
    return f"cart: {failed} calls failed"


def failing_dependency() -> str:
    install_app(QUOTES)
    with steady_calls(FROM_WEB, QUOTES.name) as calls:
        run(*QUOTES.release(2, GOOD, guard="1m"))
        QUOTES.await_gate(2, "Trial")
        time.sleep(10)
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda build: QUOTES.execute(build, "touch", "/tmp/outage"), [1, 2]))
            time.sleep(OUTAGE_SECONDS)
            list(pool.map(lambda build: QUOTES.execute(build, "rm", "/tmp/outage"), [1, 2]))
        matches("found no regression", QUOTES.await_gate(2, "Released"))
    return f"quotes: passed through {len(failures(calls))} failed calls"


def harms_side_by_side() -> str:
    with ThreadPoolExecutor(max_workers=2) as pool:
        cases = [failing_probe, behind_a_cloud_balancer, with_session_affinity, failing_dependency]
        return "; ".join(pool.map(lambda case: case(), cases))


def unjudged_versions() -> None:
    """The app has no calls now. Its strategy then defeats its guard."""
    run(*SEARCH.release(3, GOOD, "--wait", f"--timeout={PATIENCE_SECONDS}s", guard="10s"))
    matches("^2 ", SEARCH.rollout("status", 3, "--watch"))

    run(*SEARCH.release(4, GOOD, r"--set=podAnnotations.konsul\.io/guard-unjudged=hold", guard="10s"))
    matches("could not be judged, and stays held", SEARCH.await_gate(4, "Rejected"))

    strategy = {"spec": {"strategy": {"type": "Recreate", "rollingUpdate": None}}}
    run("kubectl", "-n", NAMESPACE, "patch", "deployment", SEARCH.name, "-p", json.dumps(strategy))
    eventually(lambda: matches("Deployment guarded/search(.|\n)*strategy Recreate", output_of(*KONSULCTL, "check")), 180, pause=5)
