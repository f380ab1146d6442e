"""Runs the steps that the arguments name, or all of them, until one fails."""

import sys

from scenarios import named, run_steps

from . import steps

DIAGNOSIS = [
    ["kubectl", "get", "pods", "-A"],
    ["kubectl", "-n", steps.STORE, "logs", "-l", "konsul.io/status", "-c", "app", "--prefix", "--tail=25"],
]

sys.exit(run_steps("library", named(sys.argv[1:], steps.ALL) or steps.ALL, DIAGNOSIS))
