"""30 calls a second, spread over five routes, and what became of each."""

import itertools
import subprocess
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

from kube import eventually, expect

from .apps import NAMESPACE

FROM_WEB = ("kubectl", "-n", NAMESPACE, "exec", "web", "-c", "web", "--")
FROM_NODE: tuple[str, ...] = ()
ROUTES = "abcde"
# One run of curl takes 5 s, so the load ends that soon after it is told to.
CALLS_PER_RUN = 150
# The servers compare a trial with the calls before it too.
CALLS_BEFORE = 300


@dataclass(frozen=True)
class Call:
    seconds: float
    status: str
    version: str


def failures(calls: Sequence[Call]) -> list[Call]:
    return [call for call in calls if call.status != "200"]


@contextmanager
def steady_calls(caller: Sequence[str], host: str) -> Iterator[list[Call]]:
    """Yields the growing list of calls, once the host has answered enough of them. Those are not in it."""
    urls = [f"http://{host}/{route}" for route in itertools.islice(itertools.cycle(ROUTES), CALLS_PER_RUN)]
    # curl does not buffer its standard error, so a line arrives when its call ends.
    curl = ["curl", "-s", "-m", "10", "--rate", "30/s", "-w", r"%{stderr}%{http_code} %header{x-version}\n", *urls]
    calls: list[Call] = []
    stop = threading.Event()

    def call_until_stopped() -> None:
        while not stop.is_set():
            with subprocess.Popen([*caller, *curl], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as process:
                for line in process.stderr or []:
                    status, _, version = line.strip().partition(" ")
                    calls.append(Call(time.monotonic(), status, version))

    def is_steady() -> None:
        latest = calls[-CALLS_BEFORE:]
        expect(len(latest) == CALLS_BEFORE and not failures(latest), f"{host} does not answer steadily: {latest[-5:]}")

    thread = threading.Thread(target=call_until_stopped)
    thread.start()
    try:
        eventually(is_steady, 90)
        calls.clear()
        yield calls
    finally:
        stop.set()
        thread.join()


@contextmanager
def no_failed_call(host: str) -> Iterator[list[Call]]:
    with steady_calls(FROM_WEB, host) as calls:
        yield calls
    failed = failures(calls)
    expect(not failed, f"{len(failed)} of {len(calls)} calls to {host} failed: {failed[:10]}")
