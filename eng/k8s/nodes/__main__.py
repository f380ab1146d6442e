"""Runs the steps that the arguments name, or all of them, until one fails."""

import sys

from scenarios import SHOP, SYSTEM, named, run_steps

from . import node_loss, placement, release, upgrade

# The second node may be lost.
LOGS = ["logs", "--prefix", "--tail=20", "--request-timeout=10s", "--ignore-errors"]
DIAGNOSIS = [
    ["kubectl", "get", "nodes"],
    ["kubectl", "get", "pods", "-A", "-o", "wide"],
    ["kubectl", "get", "events", "-A", "--field-selector=type=Warning,reason!=Unhealthy"],
    ["kubectl", "-n", SYSTEM, *LOGS, "-l", "app.kubernetes.io/part-of=konsul-mesh"],
    ["kubectl", "-n", SHOP, *LOGS, "-l", "konsul.io/status=injected", "-c", "konsul-proxy"],
]
LATER = [*placement.STEPS, *node_loss.STEPS]

if sys.argv[1:]:
    sys.exit(run_steps("nodes", named(sys.argv[1:], [release.install, *upgrade.STEPS, *LATER]), DIAGNOSIS))
if upgrade.PREVIOUS_CHART:
    sys.exit(run_steps("nodes", [*upgrade.STEPS, *LATER], DIAGNOSIS))
print("SKIP upgrade: the git history lacks the previous release; fetch it with git fetch --unshallow")
sys.exit(run_steps("nodes", [release.install, *LATER], DIAGNOSIS, skipped=1))
