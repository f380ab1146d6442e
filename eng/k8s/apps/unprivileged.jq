# NAME, SCRIPT: a pod that meets Pod Security "restricted", and runs a shell script once.
def pod($name; $script): {
  apiVersion: "v1", kind: "Pod",
  metadata: {name: $name, labels: {app: "web"}, annotations: {"konsul.io/pre-stop-seconds": "0"}},
  spec: {
    restartPolicy: "Never", terminationGracePeriodSeconds: 1,
    securityContext: {runAsNonRoot: true, seccompProfile: {type: "RuntimeDefault"}},
    containers: [{
      name: "app", image: "konsul-mesh/e2e-apps:test", command: ["sh", "-c", $script],
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: ["ALL"]}}}]}};

# The first thing that an app does is a call without retries. The api is strict, so only a captured call can succeed.
def call: "curl -fsS -m 60 http://api";

def caller($name): pod($name; call) | .metadata.labels.batch = ($name | sub("-[0-9]+$"; ""));

def unmeshed($name): pod($name; "true") | .metadata.annotations = {"konsul.io/inject": "false"};

def api: pod("api"; "exec nginx -e stderr")
  | .metadata.labels.app = "api"
  | .metadata.annotations["konsul.io/exclude-inbound-ports"] = "8081"
  | .spec.restartPolicy = "Always"
  | .spec.volumes = [{name: "config", configMap: {name: "api"}}]
  | .spec.containers[0] += {
      volumeMounts: [{name: "config", mountPath: "/etc/nginx/conf.d"}],
      # It must stay ready while many pods start beside it.
      readinessProbe: {httpGet: {port: 8080}, periodSeconds: 2, timeoutSeconds: 10, failureThreshold: 100}};

def job($name): {
  apiVersion: "batch/v1", kind: "Job", metadata: {name: $name},
  spec: {backoffLimit: 0, template: (caller($name) | {metadata: (.metadata | del(.name)), spec} | .spec.restartPolicy = "OnFailure")}};
