"""Python's http.server (HTTP/1.0, close-delimited streams) and http.client. README.md lists the routes."""
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from harness import DEADLINE, pattern, serve
from python_client import STATIC, http_cases

released = threading.Semaphore(0)


class App(BaseHTTPRequestHandler):
    def read_body(self) -> bytes:
        if "Transfer-Encoding" not in self.headers:
            return self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = b""
        while chunk := self.rfile.read(int(self.rfile.readline(), 16) + 2)[:-2]:
            body += chunk
        return body

    def start(self, status: int, *headers: tuple[str, str]) -> None:
        self.send_response(status)
        for name, value in headers:
            self.send_header(name, value)
        self.end_headers()

    def route(self) -> None:
        body = self.read_body()
        if self.path == "/events":
            self.start(200, ("Content-Type", "text/event-stream"))
            self.wfile.write(b"data: 1\n\n")
            released.acquire(timeout=2 * DEADLINE)
            self.wfile.write(b"data: 2\n\n")
        elif self.path == "/release":
            released.release()
            self.start(204)
        elif self.path == "/download":
            self.start(200)
            self.wfile.write(pattern(1 << 20))
        elif self.path.startswith("/status/"):
            self.send_error(int(self.path[-3:]))
        else:
            echo = [("Echo-" + name, value) for name, value in self.headers.items()]
            self.start(200, ("Echo-Line", f"{self.command} {self.path}"), *echo, ("Set-Cookie", "a=1"), ("Set-Cookie", "b=2"))
            self.wfile.write(body)

    do_GET = do_HEAD = do_POST = do_PUT = do_DELETE = route

    def log_message(self, format: str, *args: object) -> None:
        """Every request would be logged to stderr."""


server = ThreadingHTTPServer(("127.0.0.1", 0), App)
threading.Thread(target=server.serve_forever, daemon=True).start()
serve({"http": server.server_port}, {"http": http_cases(), "static": STATIC})
