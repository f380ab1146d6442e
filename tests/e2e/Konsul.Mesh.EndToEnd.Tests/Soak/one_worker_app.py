"""An app with one worker, long polls and event streams. It takes 25 ms for a call while the file argv[1] exists."""

import os
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

WORKER = threading.Lock()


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
        self.send_response(200)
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


Server(("127.0.0.1", 8080), Handler).serve_forever()
