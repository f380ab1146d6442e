"""The namespace store has the library's pods. The namespace mall has sidecars: web, which runs curl, and api, which is nginx."""

import json
import re
import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote

import kube
from kube import Json, eventually, expect, run
from scenarios import SYSTEM, meshed_namespace

STORE, MALL = "store", "mall"
CURL = ("curl", "-sS", "-m", "20", "-w", " %{http_code}\n")


def mesh_resource(kind: str, namespace: str, name: str, spec: Json) -> Json:
    return {**kube.resource(kind, namespace, name, spec=spec), "apiVersion": "konsul.io/v1alpha1"}


def allow(namespace: str, destination: str, *sources: str) -> None:
    """Replaces the destination's intentions. A source is NAMESPACE/NAME."""
    allowed = [{"namespace": ns, "name": name, "action": "allow"} for ns, name in (source.split("/") for source in sources)]
    kube.apply(mesh_resource("ServiceIntentions", namespace, destination, {"destination": {"name": destination}, "sources": allowed}))


def from_web(url: str) -> str:
    return run("kubectl", "-n", MALL, "exec", "web", "-c", "web", "--", *CURL, url)


def from_billing(url: str) -> str:
    return from_web(f"http://billing.store:8080/call?url={quote(url, safe='')}")


def grpc_from_billing(target: str) -> str:
    return from_web(f"http://billing.store:8080/grpc?url=http://{target}")


def grpc_from_stock(target: str) -> str:
    """Makes 20 calls on one channel of gRPC for Node.js, through a sidecar, and counts them by their reply or status."""
    address = kube.pods(MALL, "app=stock")[0]["status"]["podIP"]
    reply = run("curl", "-sS", "-m", "60", f"http://{address}:8080/?target={target}&count=20")
    return json.dumps(json.loads(reply)["outcomes"], sort_keys=True)


def from_node(url: str) -> str:
    """The node is outside the mesh."""
    result = subprocess.run([*CURL, url], capture_output=True, text=True, check=False)
    return result.stdout + result.stderr


def answers(call: Callable[[str], str], url: str, pattern: str) -> None:
    def check() -> None:
        reply = call(url)
        expect(re.search(pattern, reply), f"{call.__name__} {url}: expected /{pattern}/, got {reply!r}")

    eventually(check)


def orders_pod() -> Json:
    return kube.pods(STORE, "app=orders")[0]


def sidecar_pods_start() -> None:
    meshed_namespace(MALL)
    meshed_namespace(STORE, "pod-security.kubernetes.io/enforce=restricted")
    eventually(lambda: run("kubectl", "-n", MALL, "apply", "-f", "eng/k8s/apps/shop.yaml"))
    kube.rolled_out(MALL, "api-v1")
    run("kubectl", "-n", MALL, "wait", "--for=condition=Ready", "--timeout=180s", "pod/web")


def restricted_pods_start() -> None:
    eventually(lambda: run("kubectl", "-n", STORE, "apply", "-f", "eng/k8s/library/apps.yaml"))
    kube.rolled_out(STORE, "orders")
    run("kubectl", "-n", STORE, "wait", "--for=condition=Ready", "--timeout=180s", "pod/billing")
    for pod in kube.pods(STORE, "konsul.io/status=injected"):
        names = {container["name"] for container in pod["spec"]["containers"] + pod["spec"].get("initContainers", [])}
        expect(names <= {"app", "exporter"}, f"{pod['metadata']['name']} has the containers {names}")


def sidecar_calls_library() -> None:
    allow(STORE, "orders", "mall/web")
    allow(STORE, "billing", "mall/web")
    answers(from_web, "http://orders.store", "^orders-.* called by mall/web 200")
    answers(from_web, "http://orders.store.svc.cluster.local:9000", "^orders-.* called by mall/web 200")
    answers(from_web, f"http://{orders_pod()['status']['podIP']}:8080", "^orders-.* called by mall/web 200")


def library_calls_library() -> None:
    answers(from_billing, "http://orders", "^403 ")
    allow(STORE, "orders", "mall/web", "store/billing")
    for url in ("http://orders", "http://orders:9000", "http://orders.store", "http://orders.store.svc"):
        answers(from_billing, url, "^200 orders-.* called by billing")


def library_calls_sidecar() -> None:
    allow(MALL, "api", "store/billing", "store/orders")
    answers(from_billing, "http://api.mall", "^200 api api-v1.*/ns/store/dc/dc1/svc/billing")
    answers(from_billing, "http://api.mall.svc.cluster.local:9000", "^200 admin api-v1")

    def from_exporter(url: str) -> str:
        return run("kubectl", "-n", STORE, "exec", "deployment/orders", "-c", "exporter", "--", *CURL, url)

    answers(from_exporter, "http://127.0.0.1:9191", "^api api-v1.*/ns/store/dc/dc1/svc/orders")


def plaintext_ports() -> None:
    """The image sets HTTP_PORTS, as Microsoft's do, and the app must not open that port."""
    answers(from_node, f"http://{orders_pod()['status']['podIP']}:8080", r"curl: \(7\)")
    for call in (from_node, from_web, from_billing):
        answers(call, "http://orders.store.svc.cluster.local:9100", "exporter")


def gateway_calls_library() -> None:
    listener = {"port": 8080, "protocol": "http", "services": [{"name": "orders", "namespace": STORE, "hosts": ["orders.example"]}]}
    for resource in (mesh_resource("ServiceDefaults", STORE, "orders", {"protocol": "http"}),
                     mesh_resource("IngressGateway", SYSTEM, "ingress-gateway", {"listeners": [listener]})):
        run("kubectl", "apply", "-f", "-", stdin=json.dumps(resource))
    allow(STORE, "orders", "mall/web", "store/billing", "default/ingress-gateway")

    def from_outside(url: str) -> str:
        return run(*CURL, "-H", "Host: orders.example", url)

    answers(from_outside, f"http://konsul-ingress-gateway.{SYSTEM}.svc.cluster.local", "called by default/ingress-gateway 200")


def stateful_pods_pass_a_grpc_probe() -> None:
    run("kubectl", "apply", "-f", "eng/k8s/library/headless.yaml")
    run("kubectl", "-n", STORE, "rollout", "status", "--timeout=180s", "statefulset/ledger")
    run("kubectl", "-n", MALL, "wait", "--for=condition=Ready", "--timeout=180s", "pod/stock")


def grpc_in_both_directions() -> None:
    """Without an intention, a caller does not know a service of another namespace, and its plaintext is refused."""
    answers(grpc_from_billing, "any-ledger:9000", "^PermissionDenied")
    answers(grpc_from_billing, "stock.mall:50051", "^Unavailable")
    answers(grpc_from_stock, "any-ledger.store:9000", '^{"UNAVAILABLE": 20}')
    allow(STORE, "ledger", "mall/web", "mall/stock", "store/billing", "store/ledger")
    allow(MALL, "stock", "store/billing")
    both_pods = r'^{"ledger-0 called by mall/stock": \d+, "ledger-1 called by mall/stock": \d+}'
    answers(grpc_from_stock, "any-ledger.store:9000", both_pods)
    answers(grpc_from_billing, "any-ledger:9000", "^OK ledger-. called by billing")
    answers(grpc_from_billing, "stock.mall:50051", "^OK stock")


def reaches_only(pod: str) -> None:
    """Every kind of caller, by the pod's name in the headless Service."""
    host = f"{pod}.ledger.store"
    answers(from_web, f"http://{host}:8080/?[1-10]", f"^({pod} called by mall/web 200\n?){{10}}$")
    answers(from_web, f"http://billing.store:8080/call?url=http://{host}:8080/?[1-10]", f"^(200 {pod} called by billing 200\n?){{10}}$")
    answers(grpc_from_stock, f"{host}:8081", f'^{{"{pod} called by mall/stock": 20}}')
    answers(grpc_from_billing, f"{host}:8081", f"^OK {pod} called by billing")


def headless_service_names_each_pod() -> None:
    reaches_only("ledger-0")
    reaches_only("ledger-1")
    answers(from_billing, "http://ledger:8080", "^200 ledger-. called by billing")
    for peer in ("ledger-0", "ledger-1"):
        answers(from_web, f"http://ledger-0.ledger.store:8080/call?url=http://{peer}.ledger:8080", f"^200 {peer} called by ledger")


def replaced_stateful_pod_keeps_its_name() -> None:
    """Its address changes, while the callers still have connections and DNS answers for the old one."""
    run("kubectl", "-n", STORE, "delete", "pod", "ledger-1", "--timeout=120s")
    run("kubectl", "-n", STORE, "rollout", "status", "--timeout=180s", "statefulset/ledger")
    reaches_only("ledger-1")
    run("kubectl", "delete", "-f", "eng/k8s/library/headless.yaml", "--wait=false")


def rollout_under_load() -> None:
    old = orders_pod()
    replies: list[str] = []

    def replace_pod() -> None:
        run("kubectl", "-n", STORE, "rollout", "restart", "deployment/orders")
        kube.rolled_out(STORE, "orders")
        run("kubectl", "-n", STORE, "wait", "--for=delete", "--timeout=120s", f"pod/{old['metadata']['name']}")

    with ThreadPoolExecutor() as pool:
        replaced = pool.submit(replace_pod)
        while not replaced.done():
            replies += from_web("http://orders.store/?[1-25]").splitlines()
            replies += from_web("http://billing.store:8080/call?url=http://orders/?[1-25]").splitlines()
        replaced.result()
    failures = [reply for reply in replies if not re.fullmatch(r"(200 )?orders-\S+ called by \S+ 200", reply)]
    expect(not failures, f"{len(failures)} of {len(replies)} calls failed: {failures[:3]}")
    expect(len({match for reply in replies for match in re.findall(r"orders-\S+", reply)}) == 2, "the calls did not reach both pods")


def own_probe_decides_readiness() -> None:
    from_web("http://orders.store/unready")
    run("kubectl", "-n", STORE, "wait", "--for=condition=Ready=false", "--timeout=60s", "pod", "-l", "app=orders")
    answers(from_web, "http://orders.store", " 503")
    restarts = [status["restartCount"] for status in orders_pod()["status"]["containerStatuses"]]
    expect(not any(restarts), f"the containers were restarted: {restarts}")


def unready_until_joined() -> None:
    """The app's own probe passes, but the pod cannot join: its name for the servers leads to a closed port."""
    template = kube.get(kube.resource("Deployment", STORE, "orders"))["spec"]["template"]
    servers = next(variable["value"] for variable in orders_pod()["spec"]["containers"][1]["env"] if variable["name"].endswith("__Server"))
    aliases = [{"ip": "127.0.0.1", "hostnames": [server.split(":")[0] for server in servers.split(",")]}]
    pod = kube.resource("Pod", STORE, "stray", spec={**template["spec"], "hostAliases": aliases})
    pod["metadata"]["annotations"] = template["metadata"]["annotations"]
    kube.apply(pod)
    run("kubectl", "-n", STORE, "wait", "--for=jsonpath={.status.podIP}", "--timeout=120s", "pod/stray")
    health = f"http://{kube.get(pod)['status']['podIP']}:20200/app-health"
    answers(from_node, f"{health}/app.liveness", " 200")
    answers(from_node, f"{health}/app.readiness", " 503")
    kube.delete(pod)


def remove_apps() -> None:
    """Leaves the installation as the scenario found it, also after a failed step."""
    run("kubectl", "-n", SYSTEM, "delete", "--ignore-not-found", "--timeout=60s", "ingressgateways.konsul.io/ingress-gateway")
    run("kubectl", "delete", "namespace", "--ignore-not-found", "--timeout=120s", MALL, STORE)


ALL = [sidecar_pods_start, restricted_pods_start, sidecar_calls_library, library_calls_library, library_calls_sidecar, plaintext_ports,
       gateway_calls_library, stateful_pods_pass_a_grpc_probe, grpc_in_both_directions, headless_service_names_each_pod,
       replaced_stateful_pod_keeps_its_name, rollout_under_load, unready_until_joined, own_probe_decides_readiness, remove_apps]
