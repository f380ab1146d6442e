"""Runs the steps that the arguments name, or all of them, until one fails."""

import sys

from scenarios import SYSTEM, named, run_steps

from . import disruptions, harms, installation, rejections, releases
from .apps import NAMESPACE

STEPS = [
    installation.install,
    releases.misplaced_guards,
    releases.releases_side_by_side,
    disruptions.disrupted_trials,
    harms.harms_side_by_side,
    harms.unjudged_versions,
    rejections.lasting_rejection,
    installation.uninstall,
]
GATES = r'jsonpath={range .items[*]}{.metadata.name} {.status.conditions[?(@.type=="konsul.io/guard")].message}{"\n"}{end}'
DIAGNOSIS = [
    ["kubectl", "get", "pods", "-A", "-o", "wide"],
    ["kubectl", "-n", NAMESPACE, "get", "pods", "-o", GATES],
    ["kubectl", "-n", NAMESPACE, "events", "--types=Warning"],
    ["kubectl", "-n", SYSTEM, "logs", "deployment/konsul-controller", "--tail=25"],
]

if not installation.HAS_GATEWAY_API:
    print(f"SKIP e2e-k8s guard: the trial behind a Gateway needs {installation.CRDS}; set KONSUL_GATEWAY_API")
sys.exit(run_steps("guard", named(sys.argv[1:], STEPS) or STEPS, DIAGNOSIS, skipped=int(not installation.HAS_GATEWAY_API)))
