"""A client and an app that follow scripts byte by byte, and record what they receive without judging it."""
import contextlib
import itertools
import re
import select
import socket
import struct
import threading
from collections.abc import Callable, Sequence

from harness import DEADLINE, Case, Fields, describe, header_fields

# Bytes are sent, a number reads that many bytes, and a function is one of the methods of End.
Step = bytes | int | Callable[["End"], None]
Script = Sequence[Step]

PROBE = b"GET /probe HTTP/1.1\r\nHost: app\r\n\r\n"
RUN_HEADER = b"X-Run"


class Run:
    """One execution of a case. The app follows one script per request, or one per connection for TCP."""

    ids = itertools.count()
    by_id: dict[str, "Run"] = {}
    latest: "Run"

    def __init__(self, seen: Fields, scripts: Sequence[Script]) -> None:
        self.id, self.seen, self.scripts = str(next(Run.ids)), seen, scripts
        self.barrier = threading.Barrier(2, timeout=DEADLINE)
        self.finished = threading.Semaphore(0)
        self.started = 0
        self.connections: list[End] = []
        Run.by_id[self.id] = Run.latest = self


class End:
    """One end of a connection. Fields are named for what it receives: "request" at the app, "response" at the client."""

    def __init__(self, connection: socket.socket, receives: str) -> None:
        self.receives, self.prefix, self.line = receives, "", ""
        self.headers: list[tuple[str, str]] = []
        self.others: list[socket.socket] = []
        self.run: Run
        self.attach(connection)

    def attach(self, connection: socket.socket) -> None:
        connection.settimeout(DEADLINE)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket, self.reader = connection, connection.makefile("rb")

    def follow(self, script: Script) -> None:
        for step in script:
            if isinstance(step, bytes):
                self.send(step)
            elif isinstance(step, int):
                self.record(f"{self.receives} data", describe(self.reader.read(step)), append=True)
            else:
                step(self)

    def record(self, field: str, value: str, append: bool = False) -> None:
        seen, key = self.run.seen, self.prefix + field
        seen[key] = f"{seen[key]} | {value}" if append and key in seen else value

    def send(self, data: bytes) -> None:
        if self.receives == "response":
            data = re.sub(rb"\A\s*\S+ .* HTTP/\d\.\d\r?\n", lambda m: b"%s%s: %s\r\n" % (m[0], RUN_HEADER, self.run.id.encode()), data)
        with contextlib.suppress(ConnectionError):
            self.socket.sendall(data)

    def header(self, name: str) -> str:
        return next((v.lower() for n, v in self.headers if n.lower() == name), "")

    def read_line(self) -> str:
        line = self.reader.readline()
        if not line:
            raise EOFError
        return line.decode("latin-1").rstrip("\r\n")

    def read_fields(self) -> list[tuple[str, str]]:
        return [(name, value.strip(" \t")) for name, _, value in (line.partition(":") for line in iter(self.read_line, ""))]

    def read_head(self) -> None:
        self.line = self.read_line() or self.read_line()
        self.headers = self.read_fields()

    def record_headers(self, prefix: str, headers: list[tuple[str, str]]) -> None:
        for field, value in header_fields(prefix, (h for h in headers if h[0].lower() != "x-run")).items():
            self.record(field, value)

    def interim(self) -> None:
        self.read_head()
        self.record("interim", self.line[9:12], append=True)

    def head(self) -> None:
        """Reads up to the header section of the final response."""
        self.read_head()
        while self.line[9:10] == "1" and self.line[9:12] != "101":
            self.record("interim", " ".join([self.line[9:12], *(v for _, v in self.headers)]), append=True)
            self.read_head()
        self.record("version", self.line[:8])
        self.record("status", self.line[9:12])
        self.record("reason", describe(self.line[13:].encode("latin-1")))
        self.record_headers("response", self.headers)

    def names(self) -> None:
        self.record(f"{self.receives} names", " ".join(n for n, _ in self.headers if n.lower() in ("host", "x-b", "accept", "etag", "x-a")))

    def take(self, size: int) -> bytes:
        data = self.reader.read(size)
        if len(data) < size:
            raise EOFError
        return data

    def chunk(self) -> bytes:
        size = int(self.read_line().partition(";")[0], 16)
        return self.take(size + 2)[:-2] if size else b""

    def one_chunk(self) -> None:
        self.record(f"{self.receives} data", describe(self.chunk()), append=True)

    def body(self) -> None:
        field = f"{self.receives} body"
        try:
            if self.line[9:12] in ("204", "304") and self.receives == "response":
                data = b""
            elif "chunked" in self.header("transfer-encoding"):
                data = b"".join(iter(self.chunk, b""))
                self.record_headers(f"{self.receives} trailer", self.read_fields())
            elif self.header("content-length") or self.receives == "request":
                data = self.take(int(self.header("content-length").split(",")[0] or 0))
            else:
                data = self.reader.read()
            self.record(field, describe(data))
        except (EOFError, ConnectionError):
            self.record(field, "(truncated)")

    def until_end(self) -> None:
        data, end = b"", "FIN"
        try:
            while part := self.reader.read1():
                data += part
        except ConnectionError:
            end = "RST"
        self.record(f"{self.receives} rest", describe(data))
        self.record(f"{self.receives} end", end)

    def until_closed(self) -> None:
        with contextlib.suppress(ConnectionError):
            self.reader.read()
        self.record(f"{self.receives} end", "closed")

    def probe(self, send: bool = True) -> None:
        """Shows whether the connection is still open and in sync."""
        try:
            if send:
                self.socket.sendall(PROBE)
            self.read_head()
            self.record("next response", f"{self.line} {describe(self.take(int(self.header('content-length') or 0)))}")
        except (EOFError, ConnectionError):
            self.record("next response", "closed")

    def next_exchange(self) -> None:
        self.prefix = f"{int(self.prefix or 1) + 1} "

    def which_connection(self) -> None:
        if self not in self.run.connections:
            self.run.connections.append(self)
        self.record("app connection", str(self.run.connections.index(self) + 1))

    def second_client(self) -> None:
        self.others.append(self.socket)
        self.attach(socket.create_connection(self.socket.getpeername(), source_address=("127.0.0.2", 0)))

    def peek(self) -> None:
        self.record("pending", "data" if select.select([self.socket], [], [], 0.2)[0] else "nothing")

    def source(self) -> None:
        self.record("source", self.socket.getpeername()[0])

    def sync(self) -> None:
        self.run.barrier.wait()

    def fin(self) -> None:
        self.socket.shutdown(socket.SHUT_WR)

    def reset(self) -> None:
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.close()

    def close(self) -> None:
        for resource in (self.reader, self.socket, *self.others):
            resource.close()

    def play(self, run: Run, script: Script) -> None:
        self.run = run
        try:
            self.follow(script)
        except Exception as error:
            self.record("failure", f"{type(error).__name__} awaiting the {self.receives}")


def play_app(app: End, run: Run, first: Script = ()) -> None:
    index, run.started = run.started, run.started + 1
    app.prefix = f"{index + 1} " if index else ""
    app.play(run, [*first, *run.scripts[min(index, len(run.scripts) - 1)]])
    run.finished.release()


def record_request(app: End) -> None:
    app.record("request line", describe(app.line.encode("latin-1")))
    app.record_headers("request", app.headers)


def http_app(app: End) -> None:
    with contextlib.suppress(EOFError, OSError):
        while not app.reader.closed:
            app.read_head()
            if run := Run.by_id.get(app.header("x-run")):
                play_app(app, run, [record_request])
            else:
                app.send(b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nprobe")
            if app.header("connection") == "close" or (app.line.endswith("1.0") and app.header("connection") != "keep-alive"):
                break
    app.close()


def tcp_app(app: End) -> None:
    play_app(app, Run.latest)
    app.close()


def listen(handler: Callable[[End], None]) -> int:
    listener = socket.create_server(("127.0.0.1", 0))

    def accept() -> None:
        while True:
            threading.Thread(target=handler, args=[End(listener.accept()[0], "request")], daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    return int(listener.getsockname()[1])


def case(client: Script, *app: Script) -> Case:
    def execute(port: int, seen: Fields) -> None:
        run = Run(seen, app)
        with contextlib.closing(End(socket.create_connection(("127.0.0.1", port)), "response")) as end:
            end.play(run, client)
        for _ in range(run.started):
            if not run.finished.acquire(timeout=DEADLINE):
                raise TimeoutError("the app did not finish")

    return execute
