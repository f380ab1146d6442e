"""A gRPC client and server for tests and benchmarks; see README.md."""
import collections
import functools
import itertools
import json
import pathlib
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, urlsplit

import grpc
import grpc.experimental

role, address, credentials, *names = sys.argv[1:]


def pem(name):
    return pathlib.Path(credentials, f"{name}.pem").read_bytes()


def server_credentials():
    if credentials == "xds":
        return grpc.xds_server_credentials(grpc.local_server_credentials(grpc.LocalConnectionType.UDS))
    if credentials == "plain":
        return grpc.insecure_server_credentials()
    return grpc.ssl_server_credentials([(pem("key"), pem("cert"))], pem("roots"), require_client_auth=True)


def channel_credentials():
    if credentials == "xds":
        return grpc.xds_channel_credentials(grpc.experimental.insecure_channel_credentials())
    if credentials == "plain":
        return grpc.experimental.insecure_channel_credentials()
    return grpc.ssl_channel_credentials(pem("roots"), pem("key"), pem("cert"))


def run_server():
    name = names[0].encode()
    failures = itertools.cycle([True, False])

    def reply(request, context):
        if name == b"broken":
            context.abort(grpc.StatusCode.INTERNAL, "broken")
        return name

    def flaky(request, context):
        if next(failures):
            context.abort(grpc.StatusCode.UNAVAILABLE, "flaky")
        return name

    def slow(request, context):
        time.sleep(2)
        return name

    methods = {"Get": reply, "Put": reply, "Flaky": flaky, "Slow": slow}
    handlers = {method: grpc.unary_unary_rpc_method_handler(handler) for method, handler in methods.items()}
    server = grpc.server(ThreadPoolExecutor(8), [grpc.method_handlers_generic_handler("test.Echo", handlers)], xds=credentials == "xds")
    server.add_secure_port(address, server_credentials())
    server.start()
    print("started", flush=True)
    server.wait_for_termination()


@functools.cache
def channel(target):
    return grpc.secure_channel(target, channel_credentials(), [("grpc.enable_http_proxy", 0)])


def call(target, method="Get", count=1, header=None):
    stub = channel(target).unary_unary(f"/test.Echo/{method}")
    metadata = [tuple(header.split(":", 1))] if header else None
    outcomes, error, times = collections.Counter(), "", []
    for _ in range(int(count)):
        start = time.perf_counter()
        try:
            outcomes[stub(b"hello", timeout=20, metadata=metadata).decode()] += 1
        except grpc.RpcError as e:
            outcomes[e.code().name] += 1
            error = e.details()
        times.append((time.perf_counter() - start) * 1e6)
    times.sort()
    return {"outcomes": outcomes, "error": error, "p50": times[len(times) // 2], "p99": times[len(times) * 99 // 100]}


class CallHandler(BaseHTTPRequestHandler):
    def do_GET(self):
        body = json.dumps(call(**dict(parse_qsl(urlsplit(self.path).query)))).encode()
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write(body)


def run_client():
    host, port = address.rsplit(":", 1)
    server = ThreadingHTTPServer((host, int(port)), CallHandler)
    print("started", flush=True)
    server.serve_forever()


{"server": run_server, "client": run_client}[role]()
