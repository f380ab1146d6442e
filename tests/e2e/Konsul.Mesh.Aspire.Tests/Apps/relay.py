"""An app that knows nothing of the mesh.

relay.py http        serves the routes of the project Relay on $PORT
relay.py tcp         greets each connection to $PORT, as a database would
relay.py once URL    gets the URL, and fails unless the status is 200
"""
import http.server
import os
import socketserver
import sys
import urllib.error
import urllib.parse
import urllib.request


def get(url):
    try:
        response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=30)
    except urllib.error.HTTPError as error:
        response = error
    return f"{response.status} {response.read().decode()}"


class Routes(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        target = urllib.parse.urlsplit(self.path)
        if target.path == "/call":
            text = get(urllib.parse.parse_qs(target.query)["url"][0])
        elif target.path.startswith("/variable/"):
            text = os.environ.get(target.path.removeprefix("/variable/"), "")
        else:
            text = self.headers.get("x-forwarded-client-cert", "")
        self.send_response(200)
        self.send_header("Content-Length", len(text.encode()))
        self.end_headers()
        self.wfile.write(text.encode())


class Greeting(socketserver.BaseRequestHandler):
    def handle(self):
        self.request.sendall(b"hello over TCP\n")


mode = sys.argv[1]
if mode == "once":
    result = get(sys.argv[2])
    print(result)
    sys.exit(0 if result.startswith("200 ") else 1)

handler = Routes if mode == "http" else Greeting
http.server.ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), handler).serve_forever()
