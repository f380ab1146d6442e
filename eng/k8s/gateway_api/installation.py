"""Installs the chart, the CRDs and the conformance suite's base manifests."""

import os
from pathlib import Path

import yaml

import kube
from kube import Json, expect, run

from . import resources, status
from .resources import CONSUMER, INFRA, MESH, WEB

# Installing and uninstalling delete CRDs and namespaces, which must never happen in someone's own cluster.
if not (Path.home() / ".cluster").exists() or os.environ.get("KUBECONFIG") != f"{Path.home()}/pki/admin.conf":
    raise SystemExit("this runs only on the local cluster, within eng/k8s/cluster.sh run")

DATA = Path(os.environ["KONSUL_GATEWAY_API"])
SYSTEM = "konsul-system"
RELEASE = ("konsul", "-n", SYSTEM, "--wait", "--timeout", "5m")
# The node has two CPUs and no load balancer.
VALUES = ("--set=crds.keep=false,injector.resources.requests.cpu=10m", "--set-json",
          'gatewayAPI.parameters={"replicas": 1, "service": {"type": "ClusterIP"}, "resources": {"requests": {"cpu": "10m"}}}')


def manifest(name: str) -> list[Json]:
    text = (DATA / "conformance" / f"{name}.yaml").read_text()
    text = text.replace("{GATEWAY_CLASS_NAME}", "konsul").replace("{GATEWAY_CONTROLLER_NAME}", status.CONTROLLER)
    return [item for item in yaml.safe_load_all(text) if item]


def install() -> None:
    """Without the CRDs first, as in a cluster that adopts the Gateway API later."""
    run("kubectl", "delete", "--ignore-not-found", "-f", "eng/k8s/gateway-api.yaml")
    run("helm", "install", *RELEASE, "deploy/k8s/chart", "--create-namespace", *VALUES)
    expect("kind: GatewayClass" not in run("helm", "get", "manifest", "konsul", "-n", SYSTEM), "a GatewayClass without its CRD")
    run("kubectl", "apply", "--server-side", "-f", str(DATA / "crds"))
    run("kubectl", "wait", "--for=condition=Established", "crd", "--all")
    run("helm", "upgrade", *RELEASE, "deploy/k8s/chart", *VALUES)
    kube.rolled_out(SYSTEM)
    status.settles(kube.resource("GatewayClass", "", "konsul"))


def base() -> None:
    """Of the gateways' backends, only the two infra-backend-v2 have sidecars, so most cases cover both kinds."""
    items = [i for i in manifest("base") + manifest("mesh/base") if not i["metadata"]["name"].startswith(("tls-", "tcp-", "coredns"))]
    for item in items:
        name = item["metadata"]["name"]
        if item["kind"] == "Namespace" and name in (INFRA, MESH, CONSUMER):
            item["metadata"]["labels"]["konsul.io/inject"] = "enabled"
        if item["kind"] == "Deployment":
            item["spec"]["replicas"] = 1
            item["spec"]["template"]["spec"] = resources.echo_pod(grpc=name.startswith("grpc-"))
            if item["metadata"]["namespace"] == INFRA and not name.endswith("-v2"):
                item["spec"]["template"]["metadata"]["labels"]["konsul.io/inject"] = "disabled"
    kube.apply(
        *items,
        resources.secret("tls-validity-checks-certificate", *resources.key_pair()),
        resources.secret("certificate", *resources.key_pair(), ns=WEB),
        *(resources.intentions(INFRA, name, f"{INFRA}/*") for name in (resources.V1, resources.V2, f"grpc-{resources.V2}")),
        resources.intentions(MESH, "echo", f"{MESH}/echo", f"{CONSUMER}/echo"))
    for item in items:
        if item["kind"] == "Namespace":
            kube.rolled_out(item["metadata"]["name"])
        status.settles(item)


def uninstall() -> None:
    run("kubectl", "delete", "namespace", "-l", "gateway-conformance", "--wait=false")
    run("helm", "uninstall", *RELEASE)
    expect(not kube.select("GatewayClass", ""), "the GatewayClass outlives the release")
    run("kubectl", "delete", "namespace", SYSTEM, "--timeout=120s")
    run("kubectl", "delete", "-f", str(DATA / "crds"))
    # The next scenario on this cluster needs the CPU that these namespaces' pods have requested.
    run("kubectl", "delete", "namespace", "-l", "gateway-conformance", "--timeout=120s")
