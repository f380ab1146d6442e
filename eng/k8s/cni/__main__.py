"""Runs the steps that the arguments name, or all of them, until one fails."""

import sys

from scenarios import named, run_steps

from . import node, steps

DIAGNOSIS = [
    ["kubectl", "get", "pods", "-A", "-o", "wide"],
    ["kubectl", "get", "events", "-A", "--field-selector=type=Warning,reason!=Unhealthy"],
    ["kubectl", "-n", node.DAEMON_NAMESPACE, "logs", "-l", node.DAEMON_LABEL, "--tail=30"],
]

selected = steps.ALL[1:] if sys.argv[1:] == ["--installed"] else named(sys.argv[1:], steps.ALL) or steps.ALL
sys.exit(run_steps("cni", selected, DIAGNOSIS))
