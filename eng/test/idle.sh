#!/usr/bin/env bash
# idle.sh COMMAND...: runs a command on the CPU time that nothing else wants.
#
# Linux first divides the CPU among sessions and cgroups, and only then looks at a process's policy (sched(7), "The autogroup feature").
# Beside pods, chrt alone would still get a third of the machine. So the command also has a session of its own, with the lowest weight.
set -uo pipefail

# A compiler or MSBuild node that outlived the command would pass its priority on to other builds, and theirs would lend it their own.
export SharedCompilationId=konsul-idle MSBUILDDISABLENODEREUSE=1 DOTNET_CLI_USE_MSBUILD_SERVER=0
hash chrt setsid 2>/dev/null || exec nice -n 19 "$@"

# A shell's background jobs ignore Ctrl-C, and the terminal does not send it to another session. This script passes it on.
[ -z "$(trap -p INT)" ] || exec env --default-signal=INT "$0" "$@"
setsid sh -c '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec chrt --idle 0 "$@"' sh "$@" &
session=$!
trap 'kill -- -$session 2>/dev/null' INT TERM HUP
wait $session
