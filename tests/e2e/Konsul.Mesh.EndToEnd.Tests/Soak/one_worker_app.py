"""An app with one worker, long polls and event streams, and its database.

It takes 25 ms for a call while the file argv[1] exists, and fails while argv[2] does. A query takes 0.5 s while argv[3] exists.
"""

import contextlib
import os
import socket
import socketserver
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

WORKER = threading.Lock()


def query():
    """Goes through the sidecar. The app can do without the result."""
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", 9002), timeout=1) as database:
        database.sendall(b"\0")
        database.recv(1)


class Database(socketserver.BaseRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError):
            request = self.request.recv(1)
            time.sleep(0.5 if os.path.exists(sys.argv[3]) else 0)
            self.request.sendall(request)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        if self.path == "/stream":
            self.stream()
            return
        if self.path == "/poll":
            time.sleep(8)
        elif os.path.exists(sys.argv[1]):
            with WORKER:
                time.sleep(0.025 if os.path.exists(sys.argv[1]) else 0)
        else:
            query()
        self.send_response(500 if os.path.exists(sys.argv[2]) else 200)
        self.send_header("Content-Length", "3")
        self.end_headers()
        self.wfile.write(b"api")

    def stream(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream")
        self.send_header("Connection", "close")
        self.end_headers()
        while True:
            self.wfile.write(b"data: tick\n\n")
            time.sleep(1)

    def log_message(self, *_):
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 1024

    def handle_error(self, *_):
        """Clients that leave are expected."""


if sys.argv[4:] == ["database"]:
    Server(("127.0.0.1", 5432), Database).serve_forever()
else:
    Server(("127.0.0.1", 8080), Handler).serve_forever()
