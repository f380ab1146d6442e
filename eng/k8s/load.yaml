# Steady load on web's Service: one GET and one POST client, no retries, one log line per request.
apiVersion: v1
kind: Pod
metadata:
  name: load
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  containers:
    - name: load
      image: nginxinc/nginx-unprivileged:1.27.3-alpine
      command:
        - /bin/sh
        - -c
        - |
          call() {
            if body=$(timeout 10 wget -q -O - "$@" http://web.mesh-sample.svc/ 2>&1); then echo "$body"; else echo "FAILED $(date +%T) $* $body"; fi
            sleep 0.05
          }
          while true; do call; done &
          while true; do call --post-data=x; done
