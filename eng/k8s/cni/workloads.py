"""Pods that meet Pod Security "restricted"."""

import kube
from kube import Json
from scenarios import SHOP

# The first thing that an app does is a call without retries. The api is strict, so only a captured call can succeed.
CALL = "curl --fail-with-body -sS -m 60 http://api"
NGINX = 'server { listen 8080; listen 8081; return 200 "api $http_x_forwarded_client_cert\\n"; }'


def pod(name: str, script: str, restart: str = "Never") -> Json:
    app = {
        "name": "app", "image": "konsul-mesh/e2e-apps:test", "command": ["sh", "-c", script],
        "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
    }
    context = {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}}
    spec = {"restartPolicy": restart, "terminationGracePeriodSeconds": 1, "securityContext": context, "containers": [app]}
    item = kube.resource("Pod", SHOP, name, spec=spec)
    item["metadata"] |= {"labels": {"app": "web"}, "annotations": {"konsul.io/pre-stop-seconds": "0"}}
    return item


def caller(batch: str, number: int) -> Json:
    item = pod(f"{batch}-{number}", CALL)
    item["metadata"]["labels"]["batch"] = batch
    return item


def unmeshed(name: str) -> Json:
    item = pod(name, "true")
    item["metadata"]["annotations"] = {"konsul.io/inject": "false"}
    return item


def job(name: str) -> Json:
    """Any restart of its sidecar would fail it."""
    spec = pod(name, CALL, restart="OnFailure")["spec"]
    template = {"metadata": {"labels": {"app": "web"}}, "spec": spec}
    return {**kube.resource("Job", SHOP, name, spec={"backoffLimit": 0, "template": template}), "apiVersion": "batch/v1"}


def api() -> list[Json]:
    server = pod("api", "exec nginx -e stderr", restart="Always")
    server["metadata"]["labels"]["app"] = "api"
    server["metadata"]["annotations"]["konsul.io/exclude-inbound-ports"] = "8081"
    server["spec"]["volumes"] = [{"name": "config", "configMap": {"name": "api"}}]
    server["spec"]["containers"][0] |= {
        "volumeMounts": [{"name": "config", "mountPath": "/etc/nginx/conf.d"}],
        # It must stay ready while many pods start beside it.
        "readinessProbe": {"httpGet": {"port": 8080}, "periodSeconds": 2, "timeoutSeconds": 10, "failureThreshold": 100},
    }
    config = kube.resource("ConfigMap", SHOP, "api", data={"default.conf": NGINX})
    service = kube.resource("Service", SHOP, "api", spec={"selector": {"app": "api"}, "ports": [{"port": 80, "targetPort": 8080}]})
    return [config, service, server]
