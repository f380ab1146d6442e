"""Runs a development server, two sidecars and konsulctl on any operating system, with nothing but Python.

    python eng/platforms/smoke.py FOLDER_OF_THE_PROGRAMS

On Linux, KONSUL_EMULATE_PLATFORM=windows or macos makes the programs take that system's code paths.
"""

import http.server
import json
import os
import signal
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request
from pathlib import Path

TIMEOUT_SECONDS = 120
ANY_PORT = "127.0.0.1:0"
IS_WINDOWS = sys.platform == "win32"
SYSTEM = os.environ.get("KONSUL_EMULATE_PLATFORM") or {"win32": "windows", "darwin": "macos"}.get(sys.platform, "linux")
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class App(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Length", "5")
        self.end_headers()
        self.wfile.write(b"hello")

    def log_message(self, *_):
        pass


class Program:
    """A running server or sidecar, whose output and ports are in files."""

    def __init__(self, name, command, folder):
        self.name = name
        self.log = folder / f"{name}.log"
        self.ports_file = folder / f"{name}-ports.json"
        temporary = {variable: str(folder) for variable in ("TMPDIR", "TMP", "TEMP")}
        with self.log.open("ab") as output:
            self.process = subprocess.Popen(
                [*command, "--ports-file", self.ports_file], stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                env=os.environ | temporary, creationflags=subprocess.CREATE_NEW_PROCESS_GROUP if IS_WINDOWS else 0)

    def port(self, name):
        def read():
            if self.process.poll() is not None:
                sys.exit(f"{self.name} exited with code {self.process.returncode}")
            return json.loads(self.ports_file.read_text()).get(name)

        return wait_for(f"the {name} port of {self.name}", read)

    def output(self):
        return self.log.read_text(encoding="utf-8", errors="replace")

    def stop(self):
        """Windows stops a console program with Ctrl+Break, which .NET reports as SIGQUIT."""
        if IS_WINDOWS:
            self.process.send_signal(signal.CTRL_BREAK_EVENT)
        else:
            self.process.send_signal(signal.SIGQUIT if SYSTEM == "windows" else signal.SIGTERM)
        expect(f"the exit code of {self.name}", self.process.wait(TIMEOUT_SECONDS), 0)


class Mesh:
    def __init__(self, programs, folder):
        self.programs = programs
        self.folder = folder
        self.started = []

    def executable(self, name):
        return self.programs / (f"{name}.exe" if IS_WINDOWS else name)

    def start(self, name, executable, *options):
        program = Program(name, [self.executable(executable), *options], self.folder)
        self.started.append(program)
        return program

    def start_server(self):
        self.server = self.start(
            "server", "konsul-server", "--dev", "--default-intention-policy", "deny", "--audit-file", self.folder / "audit" / "audit.log",
            "--http-addr", ANY_PORT, "--grpc-addr", ANY_PORT, "--dns-addr", ANY_PORT, "--raft-addr", ANY_PORT)
        self.api = f"http://127.0.0.1:{self.server.port('http')}"
        wait_for("the server's readiness", lambda: get(f"{self.api}/health/ready")[0] == 200)

    def start_sidecar(self, service, app_port, *options):
        sidecar = self.start(
            service, "konsul-proxy", "sidecar", "--server", f"127.0.0.1:{self.server.port('grpc')}", "--service", service,
            "--service-port", str(app_port), "--protocol", "http", "--cache-dir", self.folder / f"{service}-cache",
            "--admin-addr", ANY_PORT, "--agent-addr", ANY_PORT, "--inbound-addr", ANY_PORT, "--outbound-addr", ANY_PORT, *options)
        wait_for(f"the readiness of {service}", lambda: get(f"http://127.0.0.1:{sidecar.port('admin')}/ready")[0] == 200)
        return sidecar

    def ctl(self, *arguments):
        command = [self.executable("konsulctl"), *arguments, "--address", self.api, "--timeout", f"{TIMEOUT_SECONDS}s"]
        return subprocess.run(command, check=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, encoding="utf-8").stdout


def expect(what, actual, expected):
    if actual != expected:
        sys.exit(f"{what} is {actual!r}, but should be {expected!r}")
    print(f"ok: {what} is {actual!r}", flush=True)


def wait_for(what, probe):
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while True:
        try:
            state = probe()
            if state:
                return state
        except OSError as error:
            state = error
        if time.monotonic() > deadline:
            sys.exit(f"timed out waiting for {what}: {state}")
        time.sleep(0.1)


def get(url):
    try:
        with DIRECT.open(url, timeout=TIMEOUT_SECONDS) as response:
            return response.status, response.read()
    except urllib.error.HTTPError as error:
        return error.code, error.read()


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def check_calls(mesh, upstream):
    expect("the status without an intention", get(upstream)[0], 403)
    mesh.ctl("intention", "create", "--allow", "web", "api")
    wait_for("the intention", lambda: get(upstream)[0] == 200)
    expect("the response with an intention", get(upstream), (200, b"hello"))


def check_tls(mesh, inbound_port):
    """Calls the sidecar with Python's own TLS library and a certificate from the mesh's CA."""
    leaf = json.loads(get(f"{mesh.api}/v1/agent/connect/ca/leaf/web")[1])
    roots = json.loads(get(f"{mesh.api}/v1/connect/ca/roots")[1])
    identity = mesh.folder / "web.pem"
    identity.write_text(leaf["CertPEM"] + leaf["PrivateKeyPEM"])
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.load_verify_locations(cadata=roots["Roots"][0]["RootCert"])
    context.load_cert_chain(identity)
    context.set_alpn_protocols(["http/1.1"])
    with context.wrap_socket(socket.create_connection(("127.0.0.1", inbound_port), TIMEOUT_SECONDS)) as tls:
        tls.sendall(b"GET / HTTP/1.1\r\nHost: api\r\n\r\n")
        expect("the response over mTLS", tls.makefile("rb").readline(), b"HTTP/1.1 200 OK\r\n")
        expect("the TLS version", tls.version(), "TLSv1.2" if SYSTEM == "macos" else "TLSv1.3")


def check_dns(mesh):
    header = struct.pack(">6H", 1, 0, 1, 0, 0, 0)
    question = b"\x03api\x07service\x06consul\x00" + struct.pack(">2H", 1, 1)

    def resolve():
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.settimeout(5)
            udp.sendto(header + question, ("127.0.0.1", mesh.server.port("dns")))
            return socket.inet_aton("127.0.0.1") in udp.recv(512)

    wait_for("the address of api.service.consul", resolve)


def check_storage(mesh):
    snapshot = mesh.folder / "state.snap"
    mesh.ctl("kv", "set", "color", "blue")
    mesh.ctl("snapshot", "save", snapshot)
    mesh.ctl("kv", "set", "color", "red")
    mesh.ctl("snapshot", "restore", snapshot)
    expect("the restored value", get(f"{mesh.api}/v1/kv/color?raw"), (200, b"blue"))
    wait_for("the audit log", lambda: "/v1/kv/color" in (mesh.folder / "audit" / "audit.log").read_text())


def check_access_log(mesh, upstream, sidecar):
    entry = mesh.folder / "defaults.json"
    entry.write_text(json.dumps({"Kind": "proxy-defaults", "Name": "global", "AccessLogs": {"Enabled": True}}))
    mesh.ctl("config", "write", entry)
    wait_for("the access log", lambda: get(f"{upstream}logged") and "/logged" in sidecar.output())


def run(mesh, app_port):
    mesh.start_server()
    upstream_port = free_port()
    upstream = f"http://127.0.0.1:{upstream_port}/"
    api = mesh.start_sidecar("api", app_port)
    web = mesh.start_sidecar("web", app_port, "--upstream", f"api:{upstream_port}")
    wait_for("an instance of api", lambda: get(upstream)[0] != 503)

    check_calls(mesh, upstream)
    check_tls(mesh, api.port("inbound"))
    check_dns(mesh)
    check_access_log(mesh, upstream, web)
    check_storage(mesh)
    expect("the number of cached identities", len(list(mesh.folder.glob("*-cache/identity-*.json"))), 2)
    expect("the status of the server's metrics", get(f"{mesh.api}/metrics")[0], 200)
    expect("the status of a sidecar's metrics", get(f"http://127.0.0.1:{web.port('admin')}/metrics")[0], 200)
    expect("the status of the host report", get(f"{mesh.api}/v1/agent/host")[0], 200)

    for program in (web, api, mesh.server):
        program.stop()
    expect("what is left of the server's temporary data", list(mesh.folder.glob("konsul-server-*")), [])


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    if not IS_WINDOWS:
        # A shell ignores it in background jobs, and the programs would inherit that.
        signal.signal(signal.SIGQUIT, signal.SIG_DFL)
    app = http.server.ThreadingHTTPServer(("127.0.0.1", 0), App)
    threading.Thread(target=app.serve_forever, daemon=True).start()
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        mesh = Mesh(Path(sys.argv[1]).resolve(), Path(folder))
        try:
            run(mesh, app.server_port)
        except BaseException:
            for program in mesh.started:
                program.process.kill()
                program.process.wait()
                print(f"--- {program.name}\n{program.output()}")
            raise
    print(f"The smoke test passed for {SYSTEM}.")


if __name__ == "__main__":
    main()
