"""The namespace shop enforces Pod Security "restricted". Four steps each start a batch of pods without a working plugin."""

import json
import os
import re
import shutil
import signal
import threading
import time
from collections import Counter
from pathlib import Path

import kube
from kube import Failure, Json, eventually, expect, run
from scenarios import CHART, REFUSED, SHOP, SYSTEM, cluster, helm, matches, meshed_namespace, output_of, set_api_intentions, shop, system

from . import node, workloads

BATCH_SIZE = 25
RESTRICTED = "pod-security.kubernetes.io/enforce=restricted"
MUTUAL_TLS = "^api .*/ns/shop/dc/dc1/svc/web"
VALUES = (
    "--set=injector.resources.requests.cpu=10m,crds.keep=false",
    f"--set=cni.enabled=true,cni.namespace={node.DAEMON_NAMESPACE},cni.nodeSelector.cni=wanted",
    f"--set=cni.binDir={node.PLUGINS},cni.confDir={node.CONFIG.parent}",
)


def check() -> str:
    return output_of("kubectl", "-n", SYSTEM, "exec", "konsul-server-0", "--", "konsulctl", "check")


def call_api() -> str:
    return shop("exec", "web", "-c", "app", "--", "curl", "-s", "-m", "20", "-w", " %{http_code}", "http://api")


def read_pod(name: str) -> Json:
    return kube.get(kube.resource("Pod", SHOP, name))


def runs_to_its_end(pod: Json) -> None:
    kube.apply(pod)
    eventually(lambda: expect(kube.get(pod)["status"]["phase"] == "Succeeded", f"{pod['metadata']['name']} has not succeeded"), 120)


def start_batch(batch: str) -> None:
    kube.apply(*(workloads.caller(batch, number) for number in range(BATCH_SIZE)))


def no_app_has_started(pods: str) -> None:
    expect(not node.containers(SHOP, pods, "app"), f"an app of {pods} was started before its capture")


def start_held_batch(batch: str) -> None:
    """Sees that the sidecars run but no app does, even by the time that an unmeshed pod has come and gone."""
    start_batch(batch)
    eventually(lambda: expect(len(node.processes(SHOP, f"{batch}-.*", "konsul-proxy")) == BATCH_SIZE, "not every sidecar runs"), 180)
    runs_to_its_end(workloads.unmeshed(f"plain-{batch}"))
    no_app_has_started(f"{batch}-.*")


def explain_failed_call(pod: str) -> str:
    """The app prints the response. Its cause is in the log of one of the two sidecars."""
    sources = [(pod, "app"), (pod, "konsul-proxy"), ("api", "konsul-proxy")]
    return "\n".join(shop("logs", name, "-c", container, "--prefix", "--tail=30") for name, container in sources)


def batch_succeeds(batch: str) -> str:
    def final_phases() -> dict[str, str]:
        phases = {pod["metadata"]["name"]: pod["status"]["phase"] for pod in kube.pods(SHOP, f"batch={batch}")}
        counts = Counter(phases.values())
        expect(counts["Succeeded"] + counts["Failed"] == BATCH_SIZE, f"the pods are {dict(counts)}")
        return phases

    failed = [name for name, phase in eventually(final_phases, 300).items() if phase == "Failed"]
    if failed:
        raise Failure(f"the first call failed in {', '.join(failed)}: {explain_failed_call(failed[0])}")
    shop("delete", "pods", "-l", f"batch={batch}", "--wait=false")
    return f"{BATCH_SIZE} apps were captured"


def install() -> None:
    node.ORIGINAL_CONFIG.write_bytes(node.CONFIG.read_bytes())
    run("kubectl", "create", "namespace", SYSTEM)
    run("kubectl", "label", "namespace", SYSTEM, RESTRICTED)
    helm("install", CHART, "--wait", *VALUES)
    node.start_daemon()
    node.is_installed()


def restricted_pods_are_captured() -> None:
    meshed_namespace(SHOP, RESTRICTED)
    eventually(lambda: kube.apply(*workloads.api(), workloads.pod("web", "sleep 86400")))
    shop("wait", "--for=condition=Ready", "--timeout=120s", "pod/api", "pod/web")
    expect([container["name"] for container in read_pod("web")["spec"]["initContainers"]] == ["konsul-proxy"], "web has konsul-init")
    eventually(lambda: matches(" 403$", call_api()))
    set_api_intentions({"name": "web", "action": "allow"})
    eventually(lambda: matches(MUTUAL_TLS, call_api()))
    address = read_pod("api")["status"]["podIP"]
    matches(REFUSED, output_of("curl", "-sS", "-m", "5", f"http://{address}:8080"))
    matches("^api $", output_of("curl", "-sS", "-m", "5", f"http://{address}:8081"))
    expect("without the plugin" not in node.daemon_logs(), "the daemon had to repair a pod that the plugin should have captured")


def no_watch_has_failed() -> None:
    """A failed watch falls back to listing, which hides it from most steps. Only the trimmed programs can lack a type that it needs."""
    controller_logs = system("logs", "-l", "app.kubernetes.io/component=controller", "--tail=-1")
    expect(controller_logs, "the controller has logged nothing")
    failures = re.findall("Watching .* failed.*", controller_logs + node.daemon_logs())
    expect(not failures, f"the controller or the daemon logged {failures[:3]}")


def plugin_missing() -> str:
    node.remove_daemon()
    node.is_untouched()
    kube.apply(workloads.job("nightly"))
    start_held_batch("missing")
    eventually(lambda: matches(r"^error +kubernetes-network.*\n.*Node node", check()))
    matches(MUTUAL_TLS, call_api())
    no_app_has_started("nightly-.*")
    node.start_daemon()
    remark = batch_succeeds("missing")
    shop("wait", "--for=condition=Complete", "--timeout=60s", "job/nightly")
    eventually(lambda: matches("^ok +kubernetes-network", check()))
    return remark


def plugin_late() -> str:
    """The runtime runs the plugin, but its daemon does not answer, and is then killed."""
    [daemon] = node.processes(node.DAEMON_NAMESPACE, "konsul-cni-.*", "konsul-cni")
    os.kill(daemon, signal.SIGSTOP)
    try:
        start_held_batch("late")
    finally:
        os.kill(daemon, signal.SIGKILL)
    return batch_succeeds("late")


def plugin_overwritten() -> str:
    """As by a primary plugin that keeps restoring its file. The program is then lost too, as in an update of the node's packages."""
    done = threading.Event()

    def keep_restoring() -> None:
        while not done.wait(0.2):
            node.restore_config()

    rewriter = threading.Thread(target=keep_restoring)
    rewriter.start()
    try:
        start_batch("overwritten")
        remark = batch_succeeds("overwritten")
    finally:
        done.set()
        rewriter.join()
    matches(r"overwritten-\d+, whose network was set up without the plugin", node.daemon_logs())
    eventually(node.is_installed)
    (node.PLUGINS / "konsul-cni").unlink()
    eventually(node.is_installed)
    return remark


def kubelet_restarts() -> str:
    """A new kubelet does not wait for the old one's postStart hooks, so the sidecars must have exited by the time it looks."""
    node.remove_daemon()
    start_held_batch("kubelet")
    cluster("restart-kubelet")
    runs_to_its_end(workloads.unmeshed("plain-restarted"))
    no_app_has_started("kubelet-.*")
    eventually(lambda: matches("has not captured this pod", json.dumps(read_pod("kubelet-0")["status"])))
    node.start_daemon()
    return batch_succeeds("kubelet")


def sandbox_is_lost() -> None:
    """What a reboot does to a pod: its processes and its network are gone, while its status says that it is initialized and running."""
    kube.apply(workloads.pod("survivor", f"{workloads.CALL}; exec sleep 86400", restart="Always"))
    shop("wait", "--for=condition=Ready", "--timeout=90s", "pod/survivor")
    node.remove_daemon()
    first_apps = node.containers(SHOP, "survivor", "app")
    killed = [pid for name in (node.SANDBOX, "konsul-proxy", "app") for pid in node.processes(SHOP, "survivor", name)]
    for pid in killed:
        os.kill(pid, signal.SIGKILL)

    def runs_again(name: str) -> None:
        expect(set(node.processes(SHOP, "survivor", name)) - set(killed), f"{name or 'the sandbox'} has not been restarted")

    eventually(lambda: runs_again(node.SANDBOX))
    eventually(lambda: runs_again("konsul-proxy"))
    runs_to_its_end(workloads.unmeshed("plain-rebooted"))
    expect(node.containers(SHOP, "survivor", "app") <= first_apps, "the app was restarted before its capture")
    node.start_daemon()
    eventually(lambda: expect(read_pod("survivor")["status"]["containerStatuses"][0]["restartCount"] == 1, "the app has not restarted"), 90)
    eventually(lambda: matches(MUTUAL_TLS, shop("logs", "survivor", "-c", "app")))


def forged_request() -> None:
    """A tenant can write the request by hand. Text in it fails that pod alone, and never reaches nft."""
    runs_to_its_end(workloads.pod("model", "true"))
    model = read_pod("model")
    forged = kube.resource("Pod", SHOP, "forged", spec=model["spec"])
    forged["metadata"]["annotations"] = model["metadata"]["annotations"]
    variable = next(item for item in forged["spec"]["initContainers"][0]["env"] if item["name"] == "CNI_CAPTURE")
    variable["value"] = json.dumps(json.loads(variable["value"]) | {"excludeOutboundCidrs": ["10.0.0.0/8 } return; flush ruleset"]})
    kube.apply(forged)
    events = ("get", "events", "--field-selector=involvedObject.name=forged")
    eventually(lambda: matches("CNI_CAPTURE of container konsul-proxy is invalid", shop(*events)))
    runs_to_its_end(workloads.pod("neighbor", workloads.CALL))
    kube.delete(forged)


def wrong_directory() -> None:
    """If the configuration named a plugin that the runtime cannot find, no pod would start on the node. The wrong directory has the
    standard plugins, as on a node whose primary plugin installs itself elsewhere."""
    other = Path("/var/lib/cni/other")
    other.mkdir(exist_ok=True)
    node.remove_daemon()
    for directory in (other, node.PLUGINS):
        shutil.copy(node.STANDARD_PLUGINS / "portmap", directory)
    with_portmap = json.dumps(node.original_config() | {"plugins": [*node.original_config()["plugins"], node.PORTMAP]})
    node.CONFIG.write_text(with_portmap)
    helm("upgrade", CHART, *VALUES, f"--set=cni.binDir={other}")
    node.select_for_daemon()
    events = ("kubectl", "-n", node.DAEMON_NAMESPACE, "get", "events", "--field-selector=reason=Unhealthy")
    eventually(lambda: matches("cni.binDir lacks", run(*events)), 90)
    expect(node.CONFIG.read_text() == with_portmap, f"the configuration is {node.CONFIG.read_text()}")
    runs_to_its_end(workloads.unmeshed("plain-misconfigured"))
    node.restore_config()
    (node.PLUGINS / "portmap").unlink()
    helm("upgrade", CHART, "--wait", *VALUES)
    eventually(node.is_installed, 90)


def foreign_plugin_stays_chained() -> None:
    """The primary plugin has a .conf file, so the daemon writes a list. Another installer chains its plugin to that, as Istio's does."""
    node.remove_daemon()
    shutil.copy(node.STANDARD_PLUGINS / "portmap", node.PLUGINS)
    original = node.original_config()
    single = node.CONFIG.with_suffix(".conf")
    single.write_text(json.dumps({"cniVersion": original["cniVersion"], "name": original["name"], **original["plugins"][0]}))
    node.CONFIG.unlink()
    node.start_daemon()
    [copy] = node.CONFIG.parent.glob("*-with-konsul-cni.conflist")
    listed = json.loads(copy.read_text())
    copy.write_text(json.dumps(listed | {"plugins": [*listed["plugins"], node.PORTMAP]}))

    # The daemon restores its program in the same pass in which it looks at the list.
    (node.PLUGINS / "konsul-cni").unlink()
    eventually(lambda: expect((node.PLUGINS / "konsul-cni").exists(), "the program has not been restored"))
    runs_to_its_end(workloads.pod("chained", workloads.CALL))
    types = sorted(plugin["type"] for plugin in json.loads(copy.read_text())["plugins"])
    expect(types == ["bridge", "konsul-cni", "portmap"], f"the list has {types}")

    node.remove_daemon()
    runs_to_its_end(workloads.unmeshed("plain-unchained"))
    node.restore_config()
    single.unlink()
    (node.PLUGINS / "portmap").unlink()
    node.start_daemon()


def every_pod_is_injected(for_plugin: bool, seconds: float) -> None:
    deadline = time.monotonic() + seconds
    pod = json.dumps(workloads.pod("trial", "true"))
    while time.monotonic() < deadline:
        injected = run("kubectl", "create", "--dry-run=server", "-o", "json", "-f", "-", stdin=pod)
        expect(("CNI_CAPTURE" in injected) == for_plugin, "a pod got the settings from before the upgrade")


def turned_off_and_on() -> None:
    """When Helm returns, the API server still has a connection to an old controller, which sleeps for 5 s before it stops."""
    helm("upgrade", CHART, "--wait", *VALUES, "--set=cni.enabled=false")
    every_pod_is_injected(for_plugin=False, seconds=8)
    kube.apply(workloads.pod("uncaptured", "sleep 86400"))
    helm("upgrade", CHART, "--wait", *VALUES)
    every_pod_is_injected(for_plugin=True, seconds=8)
    eventually(lambda: matches(r"^warning +kubernetes-network.*\n.*Namespace shop(.*\n)+.*uncaptured", check()), 90)


def uninstall() -> None:
    helm("uninstall", "--wait")
    node.await_no_daemon()
    node.is_untouched()
    runs_to_its_end(workloads.unmeshed("plain-uninstalled"))


ALL = [
    install, restricted_pods_are_captured, no_watch_has_failed, plugin_missing, plugin_late, plugin_overwritten, kubelet_restarts,
    sandbox_is_lost, forged_request, wrong_directory, foreign_plugin_stays_chained, turned_off_and_on, uninstall,
]
