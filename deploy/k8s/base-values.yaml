# The chart values that generate-base.sh renders into base/: three servers, for hand-written sidecars.
acl: {existingSecret: konsul-management-token}
tls: {enabled: false}
controller: {enabled: false}
metrics: {enabled: false}
kek: {existingSecret: konsul-kek}
joinToken: {existingSecret: konsul-join}
server:
  resources:
    requests: {cpu: 250m, memory: 512Mi}
