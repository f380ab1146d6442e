#!/usr/bin/env bash
# Stands in for sudo [-u USER] COMMAND.... The sessions of ssh.sh are root's already.
[ "$1" != -u ] || exec setpriv --reuid "$2" --regid "$(id -g "$2")" --clear-groups "${@:3}"
exec "$@"
