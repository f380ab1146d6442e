"""The guarded apps. Each is a release of the chart that helm create writes, in which only the image and podAnnotations are set."""

import json
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

import kube
from kube import Json, eventually, expect, run
from scenarios import SYSTEM

NAMESPACE = "guarded"
GUARD = "konsul.io/guard"
GOOD, FAULTY, ASPNET = "konsul-mesh/e2e-guard:good", "konsul-mesh/e2e-guard:faulty", "konsul-mesh/e2e-library:test"
CUTTING = "konsul-mesh/e2e-guard:cutting"
KONSULCTL = ("kubectl", "-n", SYSTEM, "exec", "konsul-server-0", "-c", "konsul-server", "--", "konsulctl")
CHARTS = Path.home() / "guard-charts"
# The node has two CPUs for all pods, and the chart probes every 10 s.
PATIENCE_SECONDS = 150


def condition(pod: Json, name: str) -> Json:
    return next((found for found in pod["status"].get("conditions", []) if found["type"] == name), {})


def is_ready(pod: Json) -> bool:
    return condition(pod, "Ready").get("status") == "True"


def has_gate(pod: Json) -> bool:
    return {"conditionType": GUARD} in pod["spec"].get("readinessGates", [])


@dataclass(frozen=True)
class App:
    """Its chart, release, Deployment, Service and identity all have its name."""

    name: str
    annotations: dict[str, str] = field(default_factory=dict)

    def create_chart(self) -> None:
        CHARTS.mkdir(exist_ok=True)
        run("helm", "create", str(CHARTS / self.name))

    def release(self, build: int, image: str, *flags: str, guard: str = "30s") -> list[str]:
        """The command that installs or upgrades it. The build's number makes a new version, also of the same image."""
        repository, tag = image.split(":")
        annotations = {GUARD: guard, "build": str(build), **self.annotations}
        return [
            "helm", "upgrade", "--install", self.name, str(CHARTS / self.name), "-n", NAMESPACE,
            f"--set=image.repository={repository},image.tag={tag}", f"--set-json=podAnnotations={json.dumps(annotations)}", *flags,
        ]

    def roll_back(self) -> None:
        run("helm", "rollback", self.name, "1", "-n", NAMESPACE, "--wait", f"--timeout={PATIENCE_SECONDS}s")

    def pods(self, build: int) -> list[Json]:
        of_app = kube.pods(NAMESPACE, f"app.kubernetes.io/instance={self.name}")
        return [pod for pod in of_app if pod["metadata"]["annotations"]["build"] == str(build)]

    def execute(self, build: int, *command: str) -> None:
        """Runs the command in the app's container of each pod of a build."""
        for pod in self.pods(build):
            run("kubectl", "-n", NAMESPACE, "exec", pod["metadata"]["name"], "-c", self.name, "--", *command)

    def rollout(self, verb: str, build: int, *flags: str) -> str:
        """Runs a rollout command of konsulctl on a build's version. Returns its exit code, a space and its output."""
        version = self.pods(build)[0]["metadata"]["ownerReferences"][0]["name"]
        command = [*KONSULCTL, "rollout", verb, f"{NAMESPACE}/{self.name}", "--service-version", version, *flags]
        ended = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        return f"{ended.returncode} {ended.stdout}"

    def await_gate(self, build: int, reason: str) -> str:
        """Waits until a pod's gate has this reason, and returns its message."""
        def message() -> str:
            gates = [condition(pod, GUARD) for pod in self.pods(build)]
            messages = [gate["message"] for gate in gates if gate.get("reason") == reason]
            expect(messages, f"no gate of build {build} of {self.name} has the reason {reason}: {gates}")
            return str(messages[0])

        return eventually(message, PATIENCE_SECONDS, pause=0.5)

    def await_description(self, text: str) -> None:
        def check() -> None:
            description = run("kubectl", "-n", NAMESPACE, "describe", "deployment", self.name)
            expect(text in description, f"the Deployment's description lacks {text}:\n{description}")

        eventually(check, 20, pause=1)

    def expect_unwritten(self) -> None:
        deployment = kube.get(kube.resource("Deployment", NAMESPACE, self.name))
        writers = {entry["manager"] for entry in deployment["metadata"]["managedFields"]}
        expect(writers <= {"helm", "kube-controller-manager"}, f"the Deployment {self.name} was written by {writers}")


ORDERS, STOREFRONT, STOCK = App("orders"), App("storefront"), App("stock")
BILLING = App("billing", {"konsul.io/library": "true"})
SEARCH, LEDGER, CART, QUOTES = App("search"), App("ledger"), App("cart"), App("quotes")
PORTAL = App("portal", {"konsul.io/mtls-mode": "permissive"})
