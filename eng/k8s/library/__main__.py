"""Runs the steps that the arguments name, or all of them, until one fails."""

import subprocess
import sys
import time

from gateway_api.kube import Failure

from . import steps

passed, failed = 0, 0
for step in steps.ALL:
    if sys.argv[1:] and step.__name__ not in sys.argv[1:]:
        continue
    began = time.monotonic()
    try:
        step()
    except (Failure, OSError) as error:
        subprocess.run(["kubectl", "get", "pods", "-A"], check=False)
        subprocess.run(["kubectl", "-n", steps.STORE, "logs", "-l", "konsul.io/status", "-c", "app", "--prefix", "--tail=25"], check=False)
        print(f"failed: e2e-k8s library {step.__name__}: {error}")
        failed = 1
        break
    print(f"{step.__name__:32} {time.monotonic() - began:3.0f} s")
    passed += 1
print(f"{passed} passed, {failed} failed")
sys.exit(0 if passed and not failed else 1)
