#!/bin/bash
# Runs in the server's network namespace at every "docker compose up". It creates the secrets that are missing, each on a volume that only
# its user mounts, and gives the sidecars the CA's current roots.
#   SECRETS   the folder with those volumes (default: /run/konsul)
set -euo pipefail
secrets=${SECRETS:-/run/konsul}

# FILE COMMAND...: saves the command's output, unless an earlier run did.
save_once() {
  [ ! -s "$1" ] || return 0
  "${@:2}" >"$1.new"
  mv "$1.new" "$1"
}

secret_id() { konsulctl acl "$@" -o json | sed -nE 's/.*"SecretID": *"([^"]+)".*/\1/p'; }
random_text() { head -c 24 /dev/urandom | base32; }
redis_config() { echo "requirepass $(random_text)"; }

# SERVICE
sidecar_config() {
  local token password
  token=$(secret_id token create --service-identity "$1" --description "The sidecar of $1") || return
  read -r _ password <"$secrets/redis/redis.conf"
  printf "token: '%s'\nredis_password: '%s'\n" "$token" "$password"
}

# The server is ready once it has its roots, which need no token.
timeout 120 bash -c 'until konsulctl ca roots >/dev/null; do sleep 1; done'
save_once "$secrets/server/token" secret_id bootstrap
export KONSUL_TOKEN_FILE=$secrets/server/token
save_once "$secrets/redis/redis.conf" redis_config
for service in web api; do
  save_once "$secrets/$service/sidecar.yaml" sidecar_config $service
  konsulctl ca roots --pem >"$secrets/$service/ca.pem"
done
