#!/usr/bin/env python3
"""class-cpu.py PROJECT [XUNIT-OPTION...]: prints the CPU and wall time of each test class of a built project, costliest first.

The classes run one after another, and each is charged what the runner and the programs that it started used meanwhile. So the first
class to use some code also pays for compiling it. It needs Linux's /proc.
"""
import json
import os
import subprocess
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PREFIX = "Konsul.Mesh."


def session_cpu_seconds(session: int) -> float:
    """Adds up the processes of a session, and the children that they have waited for. proc_pid_stat(5) lists the fields."""
    ticks = 0
    for stat in Path("/proc").glob("[0-9]*/stat"):
        try:
            after_name = stat.read_text(errors="replace").rpartition(")")[2].split()
        except OSError:  # The process has ended.
            continue
        if int(after_name[3]) == session:
            ticks += sum(int(field) for field in after_name[11:15])
    return ticks / os.sysconf("SC_CLK_TCK")


def measure(assembly: Path, options: list[str]) -> tuple[list[tuple[float, float, str]], int]:
    """Returns the CPU time, wall time and name of each class, and the runner's exit code."""
    command = ["dotnet", str(assembly), "-automated", "-parallel", "none", *options]
    rows = []
    with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, text=True, errors="replace", start_new_session=True) as runner:
        assert runner.stdout
        try:
            name, cpu_before, began = "", 0.0, 0.0
            for line in runner.stdout:
                if line.startswith('{"$type":"test-class-starting"'):
                    name = json.loads(line)["TestClassName"].removeprefix(PREFIX)
                    cpu_before = session_cpu_seconds(runner.pid)
                    began = time.monotonic()
                elif line.startswith('{"$type":"test-class-finished"'):
                    rows.append((session_cpu_seconds(runner.pid) - cpu_before, time.monotonic() - began, name))
        except KeyboardInterrupt:
            runner.terminate()
    return rows, runner.returncode


def main() -> int:
    if len(sys.argv) < 2:
        print("usage: eng/test/class-cpu.py PROJECT [XUNIT-OPTION...], as in eng/test/class-cpu.py Raft.Tests", file=sys.stderr)
        return 64
    project = PREFIX + sys.argv[1].removeprefix(PREFIX)
    assembly = ROOT / "artifacts/bin" / project / "release" / f"{project}.dll"
    if not assembly.exists():
        print(f"class-cpu: {assembly} is missing; check the project's name, and run make build", file=sys.stderr)
        return 66

    rows, code = measure(assembly, sys.argv[2:])
    print(f"{'CPU/s':>7} {'wall/s':>7}  class")
    for cpu, wall, name in sorted(rows, reverse=True):
        print(f"{cpu:7.1f} {wall:7.1f}  {name}")
    if code != 0:
        print(f"class-cpu: the tests ended with exit code {code}; eng/test/xunit.sh shows their failures", file=sys.stderr)
    return code


if __name__ == "__main__":
    sys.exit(main())
