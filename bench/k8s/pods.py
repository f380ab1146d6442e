"""Install time, pod start, time to enforcement and sidecar resources, on real pods."""

import json
import statistics
import subprocess
import sys
import time
from collections import Counter
from datetime import datetime
from pathlib import Path

from measure import cpu_seconds, memory_mib, run, spread, wait_for

WEB = ("kubectl", "-n", "shop", "exec", "web", "-c", "web", "--")
HELM = ("konsul", "deploy/k8s/chart", "-n", "konsul-system", "--wait", "--timeout", "5m")
APPS = ("kubectl", "-n", "shop", "apply", "-f", "eng/k8s/apps/shop.yaml")
POD_KINDS = {"plain": "konsul.io/inject=false", "transparent": "konsul.io/inject=true", "explicit": "konsul.io/transparent-proxy=false"}
STATUS = ("curl", "-s", "-m", "5", "-o", "/dev/null", "-w", "%{stderr}%{http_code}\n")


def apply_intention(action: str) -> None:
    spec = {"destination": {"name": "api"}, "sources": [{"name": "web", "action": action}]}
    resource = {"apiVersion": "konsul.io/v1alpha1", "kind": "ServiceIntentions", "metadata": {"name": "api"}, "spec": spec}
    run("kubectl", "-n", "shop", "apply", "-f", "-", stdin=json.dumps(resource))


def wait_for_api() -> None:
    wait_for("a meshed request", lambda: subprocess.run([*WEB, "curl", "-fs", "http://api"], capture_output=True).returncode == 0)


def install() -> None:
    began = time.monotonic()
    run("helm", "install", *HELM, "--create-namespace")
    installed = time.monotonic() - began
    run("kubectl", "create", "namespace", "shop")
    run("kubectl", "label", "namespace", "shop", "konsul.io/inject=enabled")
    run(*APPS)
    apply_intention("allow")
    wait_for_api()
    print(f"install: {installed:.1f} s; first meshed request after {time.monotonic() - began:.1f} s")


def start_pod(name: str, annotation: str) -> float:
    """Seconds from kubectl run to the app's first line of output."""
    began = time.time()
    run("kubectl", "-n", "shop", "run", name, "--image=konsul-mesh/e2e-apps:test", "--restart=Never", f"--annotations={annotation}",
        "--command", "--", "date")
    run("kubectl", "-n", "shop", "wait", "--for=jsonpath={.status.phase}=Succeeded", "--timeout=120s", f"pod/{name}")
    stamp = run("kubectl", "-n", "shop", "logs", name, "-c", name, "--timestamps").split()[0]
    return datetime.fromisoformat(stamp).timestamp() - began


def pod_start(rounds: int, kinds: dict[str, str]) -> None:
    """kinds maps a name to an annotation. The first is the baseline."""
    times: dict[str, list[float]] = {kind: [] for kind in kinds}
    for number in range(rounds):
        for kind, annotation in kinds.items():
            # The kubelet polls its containers every second, and the last pod ended on a poll. The pauses cover that second evenly.
            time.sleep(1 + number / rounds)
            times[kind].append(start_pod(f"{kind}-{number}", annotation))
    baseline = statistics.median(next(iter(times.values())))
    for kind, seconds in times.items():
        print(f"pod start, {kind}: {spread(seconds)}; added {statistics.median(seconds) - baseline:.2f} s")


def pod_start_with_cni(rounds: int) -> None:
    """The daemon is installed with the plugin, so plain pods are measured again: they pass through it too."""
    run("helm", "upgrade", *HELM, "--set", "cni.enabled=true,cni.binDir=/var/lib/cni/bin,cni.confDir=/var/lib/cni/net.d")
    dry_run = ("kubectl", "-n", "shop", "run", "probe", "--image=none", "--dry-run=server", "-o", "json")
    wait_for("injection for the plugin", lambda: "CNI_CAPTURE" in subprocess.run(dry_run, capture_output=True, text=True).stdout)
    pod_start(rounds, {"plain-cni": "konsul.io/inject=false", "transparent-cni": "konsul.io/inject=true"})
    daemon = next(int(path.parent.name) for path in Path("/proc").glob("[0-9]*/cmdline") if "controller\0cni\0" in path.read_text())
    print(f"CNI daemon: {memory_mib(daemon, 'RssAnon'):.0f} MiB private, {memory_mib(daemon, 'VmHWM'):.0f} MiB peak")


def enforcement(rounds: int) -> None:
    """From starting kubectl apply to the first response with the new status, at 50 requests per second."""
    seconds = []
    command = [*WEB, "timeout", "120", *STATUS, "--rate", "50/s", "http://api/?[1-6000]"]
    client = subprocess.Popen(command, stderr=subprocess.PIPE, text=True)
    statuses = iter(client.stderr or [])
    next(statuses)
    for action, status in [("deny", "403"), ("allow", "200")] * rounds:
        began = time.monotonic()
        apply_intention(action)
        next(line for line in statuses if line.strip() == status)
        seconds.append(time.monotonic() - began)
    client.terminate()
    print(f"kubectl apply to enforcement: {spread(seconds)}")


def sidecars() -> dict[int, str]:
    commands = {int(path.parent.name): path.read_text() for path in Path("/proc").glob("[0-9]*/cmdline")}
    return {pid: text.split("--sidecar-for=")[1].split("\0")[0] for pid, text in commands.items() if "--sidecar-for=" in text}


def resources() -> None:
    run("helm", "upgrade", *HELM, "--set", "injector.resources.limits.cpu=100m")
    run("kubectl", "-n", "shop", "delete", "-f", "eng/k8s/apps/shop.yaml", "--cascade=foreground")
    run(*APPS)
    run("kubectl", "-n", "shop", "rollout", "status", "deployment/api-v1")
    wait_for_api()
    print("limits:", run("kubectl", "-n", "shop", "get", "pod", "web", "-o", "jsonpath={.spec.initContainers[-1].resources.limits}"))
    proxies = sidecars()
    for rate in (1, 200):
        before, began = {pid: cpu_seconds(pid) for pid in proxies}, time.monotonic()
        load = subprocess.run([*WEB, *STATUS, "--rate", f"{rate}/s", f"http://api/?[1-{rate * 20}]"], capture_output=True, text=True)
        elapsed = time.monotonic() - began
        print(f"{rate * 20 / elapsed:.0f} requests/s, statuses {dict(Counter(load.stderr.split()))}")
        for pid, name in proxies.items():
            millicores = (cpu_seconds(pid) - before[pid]) / elapsed * 1000
            print(f"  {name}: {millicores:.0f}m CPU, {memory_mib(pid, 'RssAnon'):.0f} MiB private, {memory_mib(pid, 'VmHWM'):.0f} MiB peak")


install()
enforcement(int(sys.argv[1]))
pod_start(int(sys.argv[1]), POD_KINDS)
resources()
pod_start_with_cni(int(sys.argv[1]))
