"""The controller's time and memory for a full sync of N Services, each with one meshed pod and an EndpointSlice. No pod runs."""

import http.client
import json
import os
import signal
import ssl
import subprocess
import sys
import threading
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from ipaddress import IPv4Address
from pathlib import Path
from typing import Any

from measure import cpu_seconds, memory_mib, run, wait_for

PER_NAMESPACE = 50
CLUSTER = Path.home()
TLS = ssl.create_default_context(cafile=CLUSTER / "pki/ca.crt")
TLS.load_cert_chain(CLUSTER / "pki/admin.crt", CLUSTER / "pki/admin.key")
connections = threading.local()


def send(path: str, body: dict[str, Any], method: str = "POST") -> dict[str, Any]:
    if not hasattr(connections, "api"):
        connections.api = http.client.HTTPSConnection("10.244.0.1", 6443, context=TLS)
    content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
    connections.api.request(method, path, json.dumps(body), {"Content-Type": content_type})
    response = connections.api.getresponse()
    result = json.load(response)
    if response.status >= 300:
        raise SystemExit(f"{method} {path}: {result}")
    return result


def create_namespace(first: int) -> None:
    ns = f"team-{first // PER_NAMESPACE}"
    core = f"/api/v1/namespaces/{ns}"
    send("/api/v1/namespaces", {"metadata": {"name": ns, "labels": {"konsul.io/inject": "enabled"}}})
    send(f"{core}/serviceaccounts", {"metadata": {"name": "default"}})
    for number in range(first, first + PER_NAMESPACE):
        name, address = f"app-{number}", str(IPv4Address("10.200.0.1") + number)
        annotations = {"konsul.io/status": "injected", "konsul.io/service-name": name, "konsul.io/transparent-proxy": "true"}
        containers = [{"name": "app", "image": "app"}, {"name": "konsul-proxy", "image": "proxy"}]
        metadata = {"name": name, "labels": {"app": name}, "annotations": annotations}
        pod = send(f"{core}/pods", {"metadata": metadata, "spec": {"containers": containers}})
        status = {"phase": "Running", "podIP": address, "podIPs": [{"ip": address}], "conditions": [{"type": "Ready", "status": "True"}]}
        send(f"{core}/pods/{name}/status", {"status": status}, "PATCH")
        spec = {"selector": {"app": name}, "clusterIP": str(IPv4Address("10.100.0.1") + number), "ports": [{"port": 80}]}
        send(f"{core}/services", {"metadata": {"name": name}, "spec": spec})
        target = {"kind": "Pod", "namespace": ns, "name": name, "uid": pod["metadata"]["uid"]}
        send(f"/apis/discovery.k8s.io/v1/namespaces/{ns}/endpointslices", {
            "metadata": {"name": name, "labels": {"kubernetes.io/service-name": name}}, "addressType": "IPv4", "ports": [{"port": 80}],
            "endpoints": [{"addresses": [address], "conditions": {"ready": True}, "targetRef": target}]})


def count(path: str) -> int:
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:8500/v1/{path}") as response:
            return len(json.load(response))
    except OSError:
        return 0


def measure(services: int) -> None:
    with subprocess.Popen(["dist/bin/konsul-server", "--dev", "--log-level=error"]) as server:
        try:
            wait_for("the server", lambda: count("catalog/nodes"))
            began = time.monotonic()
            with subprocess.Popen([
                "dist/bin/konsul-controller", "--server=http://127.0.0.1:8500", f"--kubeconfig={os.environ['KUBECONFIG']}",
                "--health-addr=127.0.0.1:8080", "--log-level=error",
            ]) as controller:
                try:
                    wait_for("the pods", lambda: count("catalog/nodes") > services, interval=0.5)
                    wait_for("the cluster IPs", lambda: count("internal/service-virtual-ip?ns=*") >= services, interval=0.5)
                    print(f"{services} Services: synced in {time.monotonic() - began:.1f} s; controller {cpu_seconds(controller.pid):.1f} "
                          f"CPU-s, {memory_mib(controller.pid, 'VmHWM'):.0f} MiB peak; server {cpu_seconds(server.pid):.1f} CPU-s")
                finally:
                    controller.terminate()
        finally:
            server.terminate()


# Kubernetes' own controllers would write the EndpointSlices at 20 per second.
for program in ("kube-controller-manager", "kube-scheduler"):
    os.kill(int((CLUSTER / f"{program}.pid").read_text()), signal.SIGKILL)
run("kubectl", "create", "namespace", "konsul-system")
send("/apis/networking.k8s.io/v1/servicecidrs", {"metadata": {"name": "bench"}, "spec": {"cidrs": ["10.100.0.0/16"]}})
created = 0
for size in sorted(int(argument) for argument in sys.argv[1:]):
    if size % PER_NAMESPACE:
        raise SystemExit(f"SERVICES must be multiples of {PER_NAMESPACE}, not {size}")
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(create_namespace, range(created, size, PER_NAMESPACE)))
    created = size
    measure(size)
