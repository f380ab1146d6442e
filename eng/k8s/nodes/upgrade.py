"""The steps that upgrade from the previous release's chart, with old and new sidecars side by side."""

import os
import re
from pathlib import Path

from scenarios import CHART, helm, matches, shop, system

from . import release
from .load import OUTSIDE, WEB_A, WEB_B, Load, under_load

PREVIOUS_CHART = os.environ["PREVIOUS_CHART"]
EVERYONE = (WEB_A, WEB_B, OUTSIDE)


def version_pattern(chart: str) -> str:
    [version] = re.findall(r"^appVersion: (.*)$", Path(chart, "Chart.yaml").read_text(), re.MULTILINE)
    return rf"\b{re.escape(version)}\b"


def sidecars_are_from(chart: str, *workloads: str) -> None:
    for workload in workloads:
        matches(version_pattern(chart), shop("exec", workload, "-c", "konsul-proxy", "--", "/opt/konsul/konsul-proxy", "--version"))


def roll_api(zone: str) -> str:
    """Each caller reaches both instances, so old and new sidecars call old and new ones."""
    def roll(load: Load) -> None:
        release.restart(f"deployment/api-{zone}")
        load.await_both_nodes()

    return under_load(EVERYONE, roll)


def install_previous() -> None:
    # That release's proxy is not compiled to native code here, and so needs more memory.
    release.install_chart(PREVIOUS_CHART, "--set=injector.resources.limits.memory=256Mi")
    sidecars_are_from(PREVIOUS_CHART, "web-a-0", "web-b-0", "deployment/api-a", "deployment/api-b")


def upgrade_release() -> str:
    """As deploy/k8s/README.md says to."""
    def roll(load: Load) -> None:
        helm("upgrade", CHART, "--reset-then-reuse-values", "--wait")
        release.settles()
        load.await_both_nodes()

    figures = under_load(EVERYONE, roll)
    matches(version_pattern(CHART), system("exec", "konsul-server-0", "--", "konsul-server", "--version"))
    release.replicas_are_spread()
    return figures


def mixed_sidecars() -> str:
    release.restart("statefulset/web-b")
    figures = roll_api("b")
    sidecars_are_from(PREVIOUS_CHART, "web-a-0", "deployment/api-a")
    sidecars_are_from(CHART, "web-b-0", "deployment/api-b")
    return figures


def upgrade_last_sidecars() -> str:
    figures = roll_api("a")
    release.restart("statefulset/web-a")
    sidecars_are_from(CHART, "web-a-0", "deployment/api-a")
    return figures


STEPS = [install_previous, upgrade_release, mixed_sidecars, upgrade_last_sidecars]
