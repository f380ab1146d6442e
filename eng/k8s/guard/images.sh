#!/usr/bin/env bash
# images.sh DIR: loads versions of an nginx app into the local cluster in DIR. They name themselves in X-Version.
# While the file /tmp/down exists, a pod fails its probes. While /tmp/outage does, it fails its calls, as if it had lost its database.
# Like the public nginx image, which the chart of helm create expects, they start as root and listen on port 80.
set -euo pipefail
cd "$(dirname "$0")/../../.."
# shellcheck source=eng/images/apps.sh
. eng/images/apps.sh
dir=$1 root=$1/guard-image

# TAG STATUS LIFETIME: the status is that of /e, one of the five routes that the load calls. After the lifetime, the app drops a WebSocket.
load_version() {
  cat >"$root/etc/nginx/conf.d/default.conf" <<END
server {
  listen 80;
  add_header X-Version $1 always;
  location = / { if (-f /tmp/down) { return 503; } return 200; }
  location / { if (-f /tmp/outage) { return 503; } return 200; }
  location /e { if (-f /tmp/outage) { return 503; } return $2; }
  location /socket {
    keepalive_timeout $3;
    add_header X-Version $1 always;
    add_header Upgrade websocket always;
    add_header Sec-WebSocket-Accept unchecked always;
    return 101;
  }
}
END
  eng/k8s/cluster.sh image "$dir" "konsul-mesh/e2e-guard:$1" "$root" \
    '{"Entrypoint": ["/bin/nginx", "-e", "stderr", "-g", "user nobody nogroup;"], "User": "0", "StopSignal": "SIGQUIT"}'
}

apps_root "$root" touch rm
echo 'nobody:x:65534:65534::/:' >"$root/etc/passwd"
echo 'nogroup:x:65534:' >"$root/etc/group"
load_version good 200 10m
load_version faulty 500 10m
load_version cutting 200 300ms
rm -r "$root"
