"""Byte-level cases: HTTP/1.x requests, responses and dialogs, and plain TCP."""
import gzip
import socket
import time

from harness import Case, Fields, pattern, serve
from wire import PROBE, End, Script, Step, case, http_app, listen, tcp_app

HEAD, BODY, SYNC, FIN, RESET, CLOSE, REST = End.head, End.body, End.sync, End.fin, End.reset, End.close, End.until_end
DATE = "Date: Sun, 06 Nov 1994 08:49:37 GMT"
CHUNKED = "Transfer-Encoding: chunked"
HELLO = b"2\r\nhe\r\n3\r\nllo\r\n0\r\n\r\n"
MIB = pattern(1 << 20)
XFCC = "x-forwarded-client-cert: URI=made-up"


def message(*lines: str, body: bytes = b"") -> bytes:
    """Text is sent as UTF-8, and the escapes U+DC80 to U+DCFF as single bytes."""
    return "\r\n".join([*lines, "", ""]).encode(errors="surrogateescape") + body


def sized(*lines: str, body: bytes = b"hello") -> bytes:
    return message(*lines, f"Content-Length: {len(body)}", body=body)


def get(*headers: str, target: str = "/", method: str = "GET") -> bytes:
    return message(f"{method} {target} HTTP/1.1", "Host: app", *headers)


def post(*headers: str, method: str = "POST", body: bytes = b"hello") -> bytes:
    return sized(f"{method} / HTTP/1.1", "Host: app", *headers, body=body)


def start(*headers: str, status: str = "200 OK") -> bytes:
    return message(f"HTTP/1.1 {status}", DATE, *headers)


def reply(*headers: str, status: str = "200 OK", body: bytes = b"hello") -> bytes:
    return sized(f"HTTP/1.1 {status}", DATE, *headers, body=body)


def exchange(request: bytes, *response: Step) -> Case:
    return case([request, HEAD, *([] if request.startswith(b"HEAD ") else [BODY]), End.probe], [BODY, *response])


def upgrade(request: bytes, protocol: str, client: Script, app: Script) -> Case:
    switching = start("Connection: Upgrade", f"Upgrade: {protocol}", status="101 Switching Protocols")
    return case([request, HEAD, *client], [BODY, switching + b"hi", *app, CLOSE])


def wait_past_detection(_: End) -> None:
    time.sleep(0.3)


def fragments(data: bytes) -> Script:
    line, rest = data.split(b"\n", 1)
    return [line + b"\n", *(bytes([byte]) for byte in rest)]


TARGETS = [
    "/a%20b", "/a%2Fb", "/a%2fb", "//a//b/", "/a;b=c", "/a+b,c:d@e", "/a%25b", "/a%2525b", "/K%C3%B6ln", "/K%F6ln", "/Köln", "/a%3Fb%23c",
    "/a|b^c", "/[a]{b}", '/"a"<b>`', "/a.", "/.well-known/a", "/...", "/a%5Cb", "/?", "/??a", "/?a=1&a=2&&b", "/?a=%zz%", "/?a=%41%7e+%20",
    "/?a[]={b}|^`\\", '/?a="<b>"', "/?a=../..//", "/?a=%00%0A", "/?city=Köln", "/?city=K\udcf6ln", "/?a#b", "/%7Ebob", "/a/../b", "/a/./b",
    "/a\\b", "/a#b", "/100%", "/a%00b", "/a%0Ab", "/a/..;/b", "http://app/a?b", "http://app", "http://other/a", "/a b",
]
SINGLE_HEADERS = [
    "Upgrade-Insecure-Requests: 1", "Alt-Svc: clear", "Alt-Used: a", "Strict-Transport-Security: max-age=1", "Priority: u=1", "Close: 1",
    "Proxy-Connection: keep-alive", "Proxy-Authorization: Basic YTpi", "Proxy-Authenticate: Basic", "Proxy-Authentication-Info: a",
    "Proxy-Status: a", "Proxy-Features: a", "Proxy-Instruction: a", "Security-Scheme: a", "ALPN: h2", "TE: trailers, gzip", "Trailer: X-A",
    "Upgrade: h2,h2c", "Max-Forwards: 0", "Server: a/1", "Allow: GET,PUT", "Content-Encoding: identity", "Location: /K%c3%b6ln/../a b",
    "Authorization: Bearer a", 'WWW-Authenticate: Basic realm="a", Bearer', "Retry-After: 1", XFCC,
]
HEADERS = {
    "repeated": ["X-A: 1", "X-B: 2", "X-A: 3"], "repeated Accept": ["Accept: a/b", "Accept: c/d;q=0.50"],
    "repeated Cookie": ["Cookie: a=1", "Cookie: b=2"], "empty": ["X-A:", "Accept:", "Cookie:"],
    "repeated empty": ["X-A:", "X-A: 1", "X-A:"],
    "whitespace": ["X-A:1", "X-B: \t a \t b \t"], "UTF-8": ["X-A: Köln 東京"], "Latin-1": ["X-A: K\udcf6ln"],
    "control": ["X-A: a\x01b\x7f"],
    "UTF-8 Cookie": ['Cookie: a=Köln;b={"c": 1};; d'], "underscore": ["X_A: 1", "X-A: 2"], "token name": ["X.!#$%&'*+^`|~: 1"],
    "30 KB": ["X-A: " + "a" * 30_000], "100 KB": ["X-A: " + "a" * 100_000], "150 fields": ["X-A: 1"] * 150, "250 fields": ["X-A: 1"] * 250,
    "unparsable": ["If-Modified-Since: yesterday", "Range: lines=a", "User-Agent: ((", "Referer: ::", "Content-Type: ;", "Expires: -1"],
    "parsable": ["Cache-Control: Max-Age=0,private", "Accept-Language: de,en;q=0.50", "User-Agent: a/1  (b)c", "Content-Type: A/B;c=\"d\""],
    "tracing": ["traceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "tracestate: a=1", "baggage: b=2"],
    "forwarding": ["X-Forwarded-For: 192.0.2.1", "X-Forwarded-Proto: https", "X-Forwarded-Host: a", "Forwarded: for=a", "Via: 1.1 a"],
    "Connection option": ["Connection: X-A", "X-A: 1"], "Keep-Alive": ["Connection: keep-alive", "Keep-Alive: timeout=5"],
    "close": ["Connection: close"], "folded": ["X-A: 1", " 2"], "space before colon": ["X-A : 1"], "invalid name": ["X[a]: 1"],
    **{line.partition(":")[0]: [line] for line in SINGLE_HEADERS},
}
HOSTS = ["App.Test.:80", "my_app", "[::1]:1", "", "a:", "köln", "/a.sock"]
REQUESTS = {
    **{f"method {m}": get(method=m) for m in ["GET", "POST", "PUT", "DELETE", "PATCH", "OPTIONS", "TRACE", "PURGE", "M-SEARCH", "get"]},
    **{f"{m} with body": post(method=m) for m in ["GET", "POST", "DELETE", "OPTIONS", "PROPFIND", "QUERY", "TRACE"]},
    **{f"{m} with empty body": post("Content-Type: a/b", method=m, body=b"") for m in ["GET", "POST", "DELETE"]},
    **{f"target {ascii(t)[1:-1]}": get(target=t) for t in TARGETS},
    **{f"header {name}": get(*lines) for name, lines in HEADERS.items()},
    **{f"POST header {name}": get(*HEADERS[name], CHUNKED, method="POST") + HELLO for name in ["repeated", "empty", "UTF-8", "unparsable"]},
    **{f"Host {ascii(h)}": message("GET / HTTP/1.1", f"Host: {h}") for h in HOSTS},
    "OPTIONS *": get(method="OPTIONS", target="*"),
    "12 KB target": get(target="/?" + "a" * 12_000),
    "20 KB target": get(target="/?" + "a" * 20_000),
    "no Host": message("GET / HTTP/1.1"),
    "two Hosts": get("Host: other"),
    "bare LF": b"GET / HTTP/1.1\nHost: app\n\n",
    "leading CRLF": b"\r\n" + get(),
    "CRLF after body": post() + b"\r\n",
    "HTTP/1.0": message("GET / HTTP/1.0", "Host: app"),
    "HTTP/1.0 without Host": message("GET / HTTP/1.0"),
    "HTTP/1.0 keep-alive": message("GET / HTTP/1.0", "Host: app", "Connection: keep-alive"),
    "HTTP/1.0 POST": sized("POST / HTTP/1.0", "Host: app"),
    "HTTP/1.0 POST without length": message("POST / HTTP/1.0", "Host: app"),
    "HTTP/1.0 PUT without length": message("PUT / HTTP/1.0", "Host: app"),
    "1 MiB": post(body=MIB),
    "padded length": get("Content-Length: 005", method="POST") + b"hello",
    "repeated length": post("Content-Length: 5"),
    "length and chunked": get("Content-Length: 3", CHUNKED, method="POST") + HELLO,
    "chunked": get(CHUNKED, method="POST") + HELLO,
    "chunked GET": get(CHUNKED) + HELLO,
    "chunked empty": get(CHUNKED, method="POST") + b"0\r\n\r\n",
    "chunk extension": get(CHUNKED, method="POST") + b"00A;a=b\r\n0123456789\r\n0;c\r\n\r\n",
    "gzip transfer coding": get("Transfer-Encoding: gzip, chunked", method="POST") + HELLO,
    "announced trailer": get(CHUNKED, "Trailer: X-Sum", method="POST") + HELLO[:-2] + message("X-Sum: 1"),
    "repeated trailer": get(CHUNKED, "Trailer: X-Sum", method="POST") + HELLO[:-2] + message("X-Sum: 1", "X-Sum: 2"),
    "invalid trailer name": get(CHUNKED, "Trailer: X-Sum", method="POST") + HELLO[:-2] + message("X[a]: 1"),
    "chunked 1 MiB": get(CHUNKED, method="PUT") + b"100000\r\n" + MIB + b"\r\n0\r\n\r\n",
    **{f"{m} with Content-Type": get("Content-Type: a/b", method=m) for m in ["GET", "DELETE", "OPTIONS"]},
    "navigation": get("Sec-Fetch-Mode: navigate", "Upgrade-Insecure-Requests: 1", target="/a%40b"),
    "unannounced trailer": get(CHUNKED, method="POST") + HELLO[:-2] + message("X-Sum: 1"),
    "unknown expectation": post("Expect: other"),
    "declined h2c": get("Connection: Upgrade, HTTP2-Settings", "Upgrade: h2c", "HTTP2-Settings: AAMAAABk"),
    "declined h2c with body": post("Connection: Upgrade, HTTP2-Settings", "Upgrade: h2c", "HTTP2-Settings: AAMAAABk"),
    "declined upgrade": get("Connection: Upgrade", "Upgrade: TLS/1.2"),
    "gRPC-Web": post("Content-Type: application/grpc-web+proto"),
}
STATUSES = ["200", "200 ", "200 Fine, thanks", "200 Schön", "205 Reset", "206 Partial Content", "299 Odd", "301 Moved", "401 No",
            "407 Proxy", "408 Slow", "421 Misdirected", "429 Busy", "500 Oops", "502 Bad", "503 Down", "504 Late", "599 Odd", "999 Denied"]
FRAMINGS = ["X-A: 1", "Content-Length: 0", "Content-Length: 11", CHUNKED]
RESPONSES: dict[str, Script] = {
    **{f"status {ascii(s)}": [reply(status=s)] for s in STATUSES},
    **{f"response header {name}": [reply(*lines)] for name, lines in HEADERS.items() if name != "close"},
    **{f"500 header {name}": [reply(*HEADERS[name], status="500 Oops")] for name in ["repeated", "empty", "Latin-1", "unparsable"]},
    **{f"{s} with {h}": [start(h, status=f"{s} None")] for s in (204, 304) for h in FRAMINGS},
    **{f"interim {s}": [message(f"HTTP/1.1 {s} Wait", "Link: </a>"), reply()] for s in (100, 102, 103)},
    "Set-Cookie": [reply("Set-Cookie: a=1; Expires=Sun, 06 Nov 1994 08:49:37 GMT", "Set-Cookie: b=Köln", "Set-Cookie: a=1")],
    "426": [reply("Upgrade: websocket", "Connection: Upgrade", status="426 Upgrade Required")],
    "no Date": [sized("HTTP/1.1 200 OK")],
    "empty body": [reply(body=b"")],
    "1 MiB body": [reply(body=MIB)],
    "gzip body": [reply("Content-Encoding: gzip", body=gzip.compress(MIB, mtime=0))],
    "chunked body": [start(CHUNKED) + HELLO],
    "chunked 503": [start(CHUNKED, "Retry-After: 1", status="503 Down") + HELLO],
    "empty chunked body": [start(CHUNKED) + b"0\r\n\r\n"],
    "response chunk extension": [start("Transfer-Encoding: Chunked") + b"00A ;a=b\r\n0123456789\r\n0;c\r\n\r\n"],
    "response gzip transfer coding": [start("Transfer-Encoding: gzip, chunked") + HELLO],
    "identity transfer coding": [reply("Transfer-Encoding: identity")],
    "repeated chunked": [start(CHUNKED, CHUNKED) + HELLO],
    "announced response trailer": [start(CHUNKED, "Trailer: X-Sum") + HELLO[:-2] + message("X-Sum: 1", "X-Sum: Köln")],
    "unannounced response trailer": [start(CHUNKED) + HELLO[:-2] + message("X-Sum: 1")],
    "repeated response length": [reply("Content-Length: 5")],
    "response length and chunked": [start("Content-Length: 3", CHUNKED) + HELLO],
    "response with bare LF": [reply().replace(b"\r", b"")],
    "fragmented response": fragments(start(CHUNKED) + HELLO),
    "app closes": [reply("Connection: close"), CLOSE],
    "close-delimited": [start() + MIB, CLOSE],
    "HTTP/1.0 response": [sized("HTTP/1.0 200 OK", DATE), CLOSE],
    "HTTP/1.0 close-delimited": [message("HTTP/1.0 200 OK", DATE, body=b"hello"), CLOSE],
}
WEBSOCKET = get("Connection: keep-alive, Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13",
                "Sec-WebSocket-Key: AAECAwQFBgcICQoLDA0ODw==", "Sec-WebSocket-Extensions: permessage-deflate")
TUNNEL = ["Connection: Upgrade", "Upgrade: tcp"]
UPLOAD = get(f"Content-Length: {len(MIB)}", method="POST")
EXPECT = get("Expect: 100-continue", "Content-Length: 5", method="POST")
PING: Script = [2, b"ping", 4]
PONG: Script = [4, b"pong"]


def login(scheme: str) -> Case:
    """The third request relies on the connection's login, and the fourth comes from another client."""
    step: Script = [HEAD, BODY, End.next_exchange]
    client = [get(f"Authorization: {scheme} TlRMTVNTUAABAAAA"), *step, get(f"Authorization: {scheme} TlRMTVNTUAADAAAA"), *step,
              get(), *step, End.second_client, get(), *step]
    challenge = reply(f"WWW-Authenticate: {scheme} TlRMTVNTUAACAAAA", status="401 Unauthorized")
    return case(client, [End.which_connection, challenge], [End.which_connection, reply()])


DIALOGS = {
    "name case and order": case([message("GET / HTTP/1.1", "x-b: 1", "ACCEPT: */*", "X-A: 1", "host: app"), HEAD, End.names, BODY],
                                [End.names, reply("x-b: 1", "etag: 1", "X-A: 1")]),
    "source address": case([End.second_client, get(), HEAD, BODY], [End.source, reply()]),
    "pipelining": case([post() + PROBE, HEAD, BODY, lambda end: end.probe(send=False)], [BODY, reply()]),
    "fragmented request": case([*fragments(get(CHUNKED, method="POST") + HELLO), HEAD, BODY], [BODY, reply()]),
    **{f"HEAD with {h}": exchange(get(method="HEAD"), start(h)) for h in ("Content-Length: 5000000000", CHUNKED, "X-A: 1")},
    "HEAD with body": exchange(post(method="HEAD"), start("Content-Length: 5")),
    "HTTP/1.0 client of a stream": exchange(message("GET / HTTP/1.0", "Host: app"), start() + MIB, CLOSE),
    "requested trailer": exchange(get("TE: trailers", "Connection: TE"), start(CHUNKED) + HELLO[:-2] + message("X-Sum: 1")),
    "early hints for a browser": exchange(get("Sec-Fetch-Mode: navigate"), message("HTTP/1.1 103 Early Hints", "Link: </a>"), reply()),
    "Expect accepted": case([EXPECT, End.interim, b"hello", HEAD, BODY], [message("HTTP/1.1 100 Continue"), BODY, reply()]),
    "Expect refused": case([EXPECT, HEAD, BODY], [reply(status="413 Too Large"), CLOSE]),
    "Expect ignored": case([EXPECT + b"hello", HEAD, BODY], [BODY, reply()]),
    "202 before the body": case([UPLOAD + MIB[:1000], HEAD, BODY, MIB[1000:], SYNC], [reply(status="202 Accepted"), BODY, SYNC]),
    "202 during the body": case([UPLOAD + MIB, HEAD, BODY, SYNC], [reply(status="202 Accepted"), BODY, SYNC]),
    "413 during the body": case([UPLOAD + MIB[:1000], HEAD, BODY], [1000, reply("Connection: close", status="413 Too Large"), CLOSE]),
    "413 and close with unread body": case([post(body=MIB * 8), HEAD, BODY], [reply("Connection: close", status="413 Too Large"), CLOSE]),
    "request headers before the body": case([get("Content-Length: 5", method="POST"), SYNC, b"hello", HEAD, BODY], [SYNC, BODY, reply()]),
    "response headers before the body": case([get(), SYNC, End.peek, SYNC, HEAD, BODY], [start("Content-Length: 5"), SYNC, SYNC, b"hello"]),
    "full duplex": case([get(CHUNKED, method="POST"), HEAD, b"1\r\na\r\n", End.one_chunk, HELLO, BODY],
                        [start(CHUNKED), End.one_chunk, b"1\r\nb\r\n", BODY, HELLO]),
    "event stream": case([get(), HEAD, SYNC, End.one_chunk, SYNC, BODY],
                         [start("Content-Type: text/event-stream", CHUNKED), SYNC, b"3\r\n:\n\n\r\n", SYNC, HELLO]),
    "truncated length": case([get(), HEAD, SYNC, BODY], [reply()[:-1], SYNC, CLOSE]),
    "truncated chunks": case([get(), HEAD, SYNC, BODY], [start(CHUNKED) + HELLO[:-5], SYNC, CLOSE]),
    "reset in a close-delimited body": case([get(), HEAD, SYNC, BODY], [start() + b"hello", SYNC, RESET]),
    "truncated upload": case([get(CHUNKED, method="POST") + HELLO[:-5], SYNC, CLOSE], [SYNC, BODY, CLOSE]),
    "no response": case([post(), lambda end: end.probe(send=False)], [BODY, CLOSE]),
    "app closes during an upload": case([UPLOAD + MIB[:1000], lambda end: end.probe(send=False)], [1000, CLOSE]),
    "client leaves before the response": case([get(), SYNC, CLOSE], [SYNC, End.until_closed, CLOSE]),
    "client leaves during the response": case([get(), HEAD, CLOSE], [start(CHUNKED) + HELLO[:-5], End.until_closed, CLOSE]),
    "half-close after a request": case([get(), SYNC, FIN, lambda end: end.probe(send=False)], [SYNC, End.until_closed, reply(), CLOSE]),
    "WebSocket": upgrade(WEBSOCKET, "websocket", [*PING, REST], PONG),
    "upgrade": upgrade(get(*TUNNEL), "tcp", [*PING, MIB, FIN, REST], [*PONG, REST, MIB]),
    "upgrade with a body": upgrade(post(*TUNNEL), "tcp", [*PING, FIN, REST], [*PONG, REST, b"bye"]),
    "upgrade with an empty body": upgrade(post(*TUNNEL, body=b""), "tcp", [*PING, REST], PONG),
    "upgrade with early data": upgrade(get(*TUNNEL) + b"ping", "tcp", [6, REST], PONG),
    "upgrade to SPDY": upgrade(post("Connection: Upgrade", "Upgrade: SPDY/3.1", body=b""), "SPDY/3.1", [*PING, REST], PONG),
    "upgrade and reset": upgrade(get(*TUNNEL), "tcp", [2, SYNC, REST], [SYNC, RESET]),
    "CONNECT": case([message("CONNECT db:1 HTTP/1.1", "Host: db:1"), HEAD, b"ping", FIN], [start(), REST, CLOSE]),
    "NTLM": login("NTLM"),
    "Negotiate": login("Negotiate"),
}
FORGED: dict[str, Script] = {
    "late request": [wait_past_detection, get(XFCC)],
    "slow request line": [b"GE", wait_past_detection, get(XFCC)[2:]],
    "empty first line": [b"\r\n" + get(XFCC)],
    "extension method": [get(XFCC, method="PURGE")],
}
TCP = {
    "client first": case([b"ping", 4, REST], PONG),
    "server first": case([*PING, REST], [b"hi", *PONG]),
    "late client": case([wait_past_detection, b"ping", 4, REST], PONG),
    "prefix of a method": case([b"P", 4], [1, b"pong"]),
    "inline Redis command": case([b"GET key\r\n", 4], [9, b"pong"]),
    "inline Redis command with an h": case([b"GET hits\r\n", 4], [10, b"pong"]),
    "RTSP": case([message("OPTIONS * RTSP/1.0", "CSeq: 1"), 4], [31, b"pong"]),
    "client half-close": case([MIB, FIN, REST], [REST, MIB]),
    "server half-close": case([b"ping", REST, MIB, FIN], [4, b"bye", FIN, REST]),
    "half-close without data": case([FIN, REST], [REST, b"bye"]),
    "server closes at once": case([REST], []),
    "server resets": case([b"ping", 4, SYNC, REST], [*PONG, SYNC, RESET]),
    "client resets": case([b"ping", 4, RESET], [*PONG, REST]),
    "error during an upload": case([MIB * 8, 5], [4, b"error"]),
    # Last, because the app may also see a connection without a request, which would count for the next case.
    "memcached key with a slash": case([b"GET /key\r\n", 4], [10, b"pong"]),
}


def connect(port: int, seen: Fields) -> None:
    with socket.socket() as client:
        seen["connect"] = "refused" if client.connect_ex(("127.0.0.1", port)) else "accepted"


not_listening = socket.socket()
not_listening.bind(("127.0.0.1", 0))
http_ports = dict.fromkeys(["requests", "responses", "dialogs", "detection"], listen(http_app))
serve(
    {**http_ports, "tcp": listen(tcp_app), "down": not_listening.getsockname()[1]},
    {
        "requests": {name: exchange(request, reply()) for name, request in REQUESTS.items()},
        "responses": {name: exchange(get(), *script) for name, script in RESPONSES.items()},
        "dialogs": DIALOGS,
        "detection": {name: case([*script, HEAD, BODY], [BODY, reply()]) for name, script in FORGED.items()},
        "tcp": TCP,
        "down": {"app is down": connect},
    },
)
