"""A cloud balancer, which dials every pod whose containers are ready, in plaintext, whatever its readiness gates say."""

import http.client
import itertools
import socket
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

import kube

from .apps import NAMESPACE, App, condition
from .load import ROUTES, Call

CALLS_PER_SECOND = 30
UPGRADE = b"GET /socket HTTP/1.1\r\nHost: app\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
# Masked with zeros, and without a payload.
CLOSE_FRAME = b"\x88\x80\0\0\0\0"


def get(address: str, route: str) -> Call:
    connection = http.client.HTTPConnection(address, timeout=5)
    try:
        connection.request("GET", f"/{route}")
        response = connection.getresponse()
        response.read()
        return Call(time.monotonic(), str(response.status), response.getheader("X-Version", ""))
    except (OSError, http.client.HTTPException):
        return Call(time.monotonic(), "000", "")
    finally:
        connection.close()


def healthy_addresses(app: App) -> list[str]:
    pods = kube.pods(NAMESPACE, f"app.kubernetes.io/instance={app.name}")
    registered = [pod["status"]["podIP"] for pod in pods if condition(pod, "ContainersReady").get("status") == "True"]
    return [address for address in registered if get(address, "").status == "200"]


def open_web_socket(address: str) -> socket.socket:
    connection = socket.create_connection((address, 80), timeout=5)
    connection.sendall(UPGRADE)
    connection.recv(4096)
    return connection


def use_web_socket(address: str) -> None:
    """Keeps it for a moment, and closes it properly unless the app has dropped it."""
    with suppress(OSError), open_web_socket(address) as connection:
        connection.settimeout(0.6)
        try:
            connection.recv(1)
        except TimeoutError:
            connection.sendall(CLOSE_FRAME)


@contextmanager
def balanced_calls(app: App) -> Iterator[list[Call]]:
    """Yields the growing list of calls. Each second, it checks the pods again, and opens a WebSocket to each."""
    calls: list[Call] = []
    routes = itertools.cycle(ROUTES)
    stop = threading.Event()

    def in_background(work: Callable[..., None], *arguments: str) -> threading.Thread:
        thread = threading.Thread(target=work, args=arguments)
        thread.start()
        return thread

    def balance() -> None:
        while not stop.is_set():
            addresses = healthy_addresses(app)
            sockets = [in_background(use_web_socket, address) for address in addresses]
            for turn in range(CALLS_PER_SECOND):
                if addresses:
                    calls.append(get(addresses[turn % len(addresses)], next(routes)))
                stop.wait(1 / CALLS_PER_SECOND)
            for thread in sockets:
                thread.join()

    balancer = in_background(balance)
    try:
        yield calls
    finally:
        stop.set()
        balancer.join()
