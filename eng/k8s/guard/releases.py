"""Faulty and harmless releases, and the warnings that whoever applies a workload gets."""

import json
import subprocess
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from kube import Json, eventually, expect, run
from scenarios import matches, output_of

from .apps import ASPNET, BILLING, FAULTY, GUARD, NAMESPACE, ORDERS, PATIENCE_SECONDS, STOREFRONT, App, has_gate, is_ready
from .installation import HAS_GATEWAY_API, gateway_address
from .load import FROM_NODE, FROM_WEB, failures, no_failed_call, steady_calls

MAX_FAILED_CALLS = 50
# From a faulty version's first call to its last. The load goes on for longer, to show that it was the last.
MAX_EXPOSURE_SECONDS = 30
OBSERVED_SECONDS = 50
# Long enough for a trial of 30 s to pass, so that Helm does not fail for lack of time.
HELM_TIMEOUT = "--timeout=80s"


def dry_run(patch: Json) -> str:
    command = ("kubectl", "-n", NAMESPACE, "patch", "deployment", ORDERS.name, "--dry-run=server", "--type=merge")
    return output_of(*command, "-p", json.dumps(patch))


def annotated(value: str | None) -> Json:
    return {"metadata": {"annotations": {GUARD: value}}}


def misplaced_guards() -> None:
    matches("^Warning: .*move it to spec.template", dry_run({**annotated("1m"), "spec": {"template": annotated(None)}}))
    matches("^Warning: .*maxUnavailable to 0", dry_run({"spec": {"replicas": 4}}))
    matches("^Warning: .*progressDeadlineSeconds", dry_run({"spec": {"template": annotated("10m")}}))
    matches("denied the request: .*must be", dry_run({"spec": {"template": annotated("soon")}}))

    template = {**annotated("1m"), "spec": {"restartPolicy": "Never", "containers": [{"name": "app", "image": FAULTY}]}}
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "report"}, "spec": {"template": template}}
    create = ["kubectl", "-n", NAMESPACE, "create", "--dry-run=server", "-f", "-"]
    created = subprocess.run(create, input=json.dumps(job), capture_output=True, text=True, check=False)
    matches("^Warning: .*no effect on a Job", created.stderr)


def faulty_release(app: App, caller: Sequence[str], host: str) -> str:
    """A version that fails a fifth of its calls is rejected soon and fails Helm, while the old one serves on."""
    with steady_calls(caller, host) as calls:
        began = time.monotonic()
        upgrade = subprocess.run(app.release(2, FAULTY, "--wait", HELM_TIMEOUT), capture_output=True, text=True, check=False)
        expect(upgrade.returncode != 0, f"helm upgrade of a faulty {app.name} succeeded")
        matches("not ready|deadline exceeded", upgrade.stderr)
        matches(r"found a regression\. .*failed", app.await_gate(2, "Rejected"))
        trial_calls = [call for call in calls if call.version == "faulty"]
        expect(trial_calls, f"the faulty {app.name} got no call")
        time.sleep(max(0.0, trial_calls[0].seconds + OBSERVED_SECONDS - time.monotonic()))
        rate = len(calls) / (time.monotonic() - began)

    trial_calls, failed = [call for call in calls if call.version == "faulty"], failures(calls)
    exposure = trial_calls[-1].seconds - trial_calls[0].seconds
    figures = f"{app.name}: {len(failed)} of {len(calls)} calls failed at {rate:.0f}/s, the faulty version had calls for {exposure:.0f} s"
    expect(len(failed) < MAX_FAILED_CALLS and exposure < MAX_EXPOSURE_SECONDS, figures)
    expect(all(call.version == "faulty" for call in failed), f"{figures}, and other calls failed too: {failed}")
    expect([is_ready(pod) for pod in app.pods(1) + app.pods(2)] == [True, False], f"the old pod of {app.name} does not serve alone")
    app.await_description("VersionRejected")
    app.expect_unwritten()
    app.roll_back()
    return figures


def faulty_behind_a_sidecar() -> str:
    return faulty_release(ORDERS, FROM_WEB, ORDERS.name)


def faulty_behind_a_gateway() -> str:
    return faulty_release(STOREFRONT, FROM_NODE, eventually(gateway_address))


def harmless_aspnet_release() -> str:
    """It passes in spite of its cold start. A rollback to the version before is not held."""
    with no_failed_call(BILLING.name) as calls:
        run(*BILLING.release(2, ASPNET, "--wait", f"--timeout={2 * PATIENCE_SECONDS}s"))
        matches("found no regression", BILLING.await_gate(2, "Released"))
        BILLING.await_description("VersionReleased")
        BILLING.roll_back()
    expect([has_gate(pod) for pod in BILLING.pods(1)] == [False], "the rollback to a released version was held")
    BILLING.expect_unwritten()
    return f"{BILLING.name}: passed with {len(calls)} calls"


def releases_side_by_side() -> str:
    cases = [faulty_behind_a_sidecar, harmless_aspnet_release, *([faulty_behind_a_gateway] if HAS_GATEWAY_API else [])]
    with ThreadPoolExecutor() as pool:
        return "; ".join(pool.map(lambda case: case(), cases))
