"""python3-grpcio as server and client of the service in README.md."""
import contextlib
import queue
import socket
import threading
from collections.abc import Iterable, Iterator
from concurrent import futures
from pathlib import Path

import grpc

from harness import DEADLINE, Case, Fields, describe, header_fields, pattern, serve

Metadata = Iterable[tuple[str, str | bytes]]
METHOD = "/fidelity.Script/Run"
METADATA = (("x-text", "a, b"), ("x-twice", "1"), ("x-twice", "2"), ("x-empty", ""), ("x-raw-bin", b"\x00\xff"), ("x-raw-bin", b"\x07"))
ended = threading.Semaphore(0)


def show(metadata: Metadata | None) -> list[str]:
    return sorted((f"{k}={v.hex() if isinstance(v, bytes) else v}" for k, v in metadata or ()), key=lambda entry: entry.split("=")[0])


def record(seen: Fields, prefix: str, entries: Iterable[str]) -> None:
    seen.update(header_fields(prefix, ((key, value) for key, _, value in (entry.partition("=") for entry in entries))))


def run(requests: Iterator[bytes], context: grpc.ServicerContext) -> Iterator[bytes]:
    if ("x-greet", "1") in context.invocation_metadata():
        context.send_initial_metadata(METADATA)
    for request in requests:
        command, _, argument = request.partition(b" ")
        if command == b"metadata":
            context.set_trailing_metadata(METADATA)
            yield from (entry.encode() for entry in show(context.invocation_metadata()))
        elif command == b"deadline":
            yield b"set" if context.time_remaining() < 3600 else b"unset"
        elif command == b"fail":
            context.set_trailing_metadata(METADATA)
            context.abort(next(c for c in grpc.StatusCode if c.value[0] == int(argument)), "nicht möglich: 100 %")
        elif command == b"watch":
            context.add_callback(ended.release)
            yield b"watching"
        elif command == b"ended":
            yield b"yes" if ended.acquire(timeout=DEADLINE) else b"no"
        elif command == b"stop":
            drop_connections()
        else:
            yield request


def drop_connections() -> None:
    """What a crash looks like to clients. The library's own stop() resets each stream first."""
    connections = []
    for descriptor in [int(path.name) for path in Path("/proc/self/fd").iterdir() if path.is_socket()]:
        with contextlib.suppress(OSError), socket.fromfd(descriptor, socket.AF_INET6, socket.SOCK_STREAM) as candidate:
            if candidate.getpeername() and candidate.getsockname()[1:2] == (port,):
                connections.append(candidate.dup())
    # Collected first, so that a client that reconnects at once keeps its new connection.
    for connection in connections:
        with contextlib.suppress(OSError), connection:
            connection.shutdown(socket.SHUT_RDWR)


def call(*steps: str | bytes, metadata: Metadata = (), method: str = METHOD, gzip: bool = False) -> Case:
    def execute(target: int, seen: Fields) -> None:
        requests: queue.Queue[bytes | None] = queue.Queue()
        replies: list[bytes] = []
        with grpc.insecure_channel(f"127.0.0.1:{target}") as channel:
            compression = grpc.Compression.Gzip if gzip else None
            stream = channel.stream_stream(method)(iter(requests.get, None), DEADLINE, tuple(metadata), compression=compression)
            try:
                for step in steps:
                    if step == "HEADERS":
                        stream.initial_metadata()
                    elif step == "READ":
                        replies.append(next(stream))
                    elif step == "CANCEL":
                        stream.cancel()
                    else:
                        requests.put(None if step == "END" else step.encode() if isinstance(step, str) else step)
                replies.extend(stream)
            except grpc.RpcError:
                pass  # The status is recorded below.
            requests.put(None)
            seen["status"] = stream.code().name
            record(seen, "response", show(stream.initial_metadata()))
            if seen["status"] in ("OK", "FAILED_PRECONDITION", "UNIMPLEMENTED"):
                seen["message"] = stream.details() or ""
                record(seen, "response trailer", show(stream.trailing_metadata()))
        if "metadata" in steps:
            record(seen, "request", (reply.decode() for reply in replies))
        else:
            seen["replies"] = " | ".join(map(describe, replies))

    return execute


handler = grpc.method_handlers_generic_handler("fidelity.Script", {"Run": grpc.stream_stream_rpc_method_handler(run)})
server = grpc.server(futures.ThreadPoolExecutor(8), handlers=[handler])
port = server.add_insecure_port("127.0.0.1:0")
server.start()
serve({"grpc": port}, {"grpc": {
    "gRPC ping-pong": call("a", "READ", "b", "READ", "END"),
    "gRPC without messages": call("END"),
    "gRPC large messages": call(b"", pattern(1 << 20), "END"),
    "gRPC gzip": call(pattern(100_000), "END", gzip=True),
    "gRPC metadata": call("metadata", "END", metadata=METADATA),
    "gRPC initial metadata": call("HEADERS", "a", "END", metadata=[("x-greet", "1")]),
    "gRPC trailers-only": call("fail 9"),
    "gRPC error after a message": call("a", "READ", "fail 9"),
    **{f"gRPC status {code}": call(f"fail {code}", "END") for code in (1, 4, 8, 14, 16)},
    "gRPC unknown method": call("END", method="/fidelity.Script/Other"),
    "gRPC deadline": call("deadline", "END"),
    "gRPC cancellation": call("watch", "READ", "CANCEL"),
    "gRPC cancellation reaches the server": call("ended", "END"),
    "gRPC server closes": call("a", "READ", "stop"),
}})
server.stop(None)
