"""Installs the mesh and the first version of each app. The pod web calls them, and the Gateway edge leads to storefront."""

import os
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import kube
from kube import Json, eventually, expect, run
from scenarios import CHART, SYSTEM, helm, matches, meshed_namespace

from .apps import ASPNET, BILLING, GOOD, NAMESPACE, ORDERS, PATIENCE_SECONDS, STOCK, STOREFRONT, App, has_gate

CRDS = Path(os.environ["KONSUL_GATEWAY_API"]) / "crds"
HAS_GATEWAY_API = CRDS.is_dir()
# The node has two CPUs and no load balancer.
# With one server and one controller, the crashes during a trial leave no process that remembers it.
VALUES = (
    "--set=crds.keep=false,injector.resources.requests.cpu=10m,cluster.enabled=false,controller.replicas=1",
    '--set-json=gatewayAPI.parameters={"replicas": 1, "service": {"type": "ClusterIP"}, "resources": {"requests": {"cpu": "10m"}}}',
)
WEB = kube.resource("Pod", NAMESPACE, "web", spec={
    "terminationGracePeriodSeconds": 1,
    "containers": [{"name": "web", "image": "konsul-mesh/e2e-apps:test", "command": ["sleep", "86400"]}],
})
GATEWAY = kube.resource("Gateway", NAMESPACE, "edge", spec={
    "gatewayClassName": "konsul",
    "listeners": [{"name": "http", "port": 80, "protocol": "HTTP"}],
})
ROUTE = kube.resource("HTTPRoute", NAMESPACE, STOREFRONT.name, spec={
    "parentRefs": [{"name": "edge"}],
    "rules": [{"backendRefs": [{"name": STOREFRONT.name, "port": 80}]}],
})


def gateway_address() -> str:
    addresses = kube.get(GATEWAY).get("status", {}).get("addresses")
    expect(addresses, "the Gateway has no address")
    return str(addresses[0]["value"])


def intentions_of(app: App) -> Json:
    sources = [{"name": name, "action": "allow"} for name in ("web", "edge-konsul")]
    return kube.resource("ServiceIntentions", NAMESPACE, app.name, spec={"destination": {"name": app.name}, "sources": sources})


def install_app(app: App) -> None:
    """A first installation has the annotation too, and is never held."""
    app.create_chart()
    kube.apply(intentions_of(app))
    run(*app.release(1, ASPNET if app is BILLING else GOOD, "--wait", f"--timeout={PATIENCE_SECONDS}s"))
    expect(not any(map(has_gate, app.pods(1))), f"the only version of {app.name} has a gate")


def install() -> None:
    matches(r"^v4\.", run("helm", "version", "--short"))
    if HAS_GATEWAY_API:
        run("kubectl", "apply", "--server-side", "-f", str(CRDS))
        run("kubectl", "wait", "--for=condition=Established", "crd", "--all")
    helm("install", CHART, "--create-namespace", "--wait", *VALUES)
    meshed_namespace(NAMESPACE)
    eventually(lambda: kube.apply(WEB))
    if HAS_GATEWAY_API:
        kube.apply(GATEWAY, ROUTE)
    with ThreadPoolExecutor() as pool:
        list(pool.map(install_app, [ORDERS, BILLING, STOREFRONT, STOCK]))
    run("kubectl", "-n", NAMESPACE, "wait", "--for=condition=Ready", f"--timeout={PATIENCE_SECONDS}s", "pod/web")


def uninstall() -> None:
    run("kubectl", "delete", "namespace", NAMESPACE, "--timeout=120s")
    helm("uninstall", "--wait")
    run("kubectl", "delete", "namespace", SYSTEM, "--timeout=120s")
    if HAS_GATEWAY_API:
        run("kubectl", "delete", "-f", str(CRDS))
