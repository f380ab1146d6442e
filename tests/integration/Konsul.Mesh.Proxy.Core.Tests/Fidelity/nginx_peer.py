"""nginx as a file server over HTTP/1.1 and HTTP/2, and as a reverse proxy with its defaults (HTTP/1.0) that calls the port under test."""
import os
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

from harness import pattern, serve
from python_client import http_cases

# nginx inherits the sockets named in $NGINX, so no port has to be guessed.
listeners = [socket.create_server(("127.0.0.1", 0)) for _ in range(3)]
for listener in listeners:
    listener.setblocking(False)
static, h2, proxy = (listener.getsockname()[1] for listener in listeners)

with tempfile.TemporaryDirectory() as folder:
    root = Path(folder)
    (root / "folder").mkdir()
    for name in (b"file.txt", "Köln 100%.txt".encode()):
        (root / os.fsdecode(name)).write_bytes(pattern(1 << 20))
    (root / "nginx.conf").write_text(f"""
        daemon off; user root; pid nginx.pid; error_log stderr crit;
        events {{}}
        http {{
            access_log off; root {root}; gzip on; gzip_types text/plain; absolute_redirect off;
            {" ".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))}
            server {{ listen 127.0.0.1:{static}; listen 127.0.0.1:{h2} http2; client_max_body_size 1k; }}
            server {{
                listen 127.0.0.1:{proxy}; client_max_body_size 0; proxy_buffering off;
                location / {{ proxy_set_header X-Port ""; proxy_pass http://127.0.0.1:$http_x_port; }}
            }}
        }}""")
    descriptors = [listener.fileno() for listener in listeners]
    environment = {"NGINX": "".join(f"{d};" for d in descriptors)}
    with subprocess.Popen([sys.argv[1], "-p", folder, "-c", "nginx.conf"], env=environment, pass_fds=descriptors) as nginx:
        for listener in listeners:
            listener.close()
        try:
            serve({"static": static, "h2-static": h2}, {"http": http_cases(proxy)})
        finally:
            nginx.terminate()
