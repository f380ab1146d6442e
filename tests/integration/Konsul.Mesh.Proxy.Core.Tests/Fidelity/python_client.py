"""Cases for Python's http.client."""
import contextlib
import functools
from collections.abc import Iterable, Mapping
from http.client import HTTPConnection

from harness import DEADLINE, Case, Fields, describe, header_fields, pattern


def request(method: str, target: str, headers: Mapping[str, str] | None = None, body: bytes | Iterable[bytes] | None = None,
            proxy: int = 0) -> Case:
    def execute(port: int, seen: Fields) -> None:
        with contextlib.closing(HTTPConnection("127.0.0.1", proxy or port, timeout=DEADLINE)) as connection:
            connection.request(method, target, body, {**(headers or {}), **({"X-Port": str(port)} if proxy else {})})
            response = connection.getresponse()
            if target == "/events":
                seen["first event"] = describe(response.readline())
                request("GET", "/release")(port, {})
            seen.update({"status": str(response.status), "reason": response.reason, **header_fields("response", response.getheaders())})
            seen["response body"] = describe(response.read())

    return execute


def http_cases(proxy: int = 0) -> dict[str, Case]:
    """With the port of a reverse proxy, the requests go there and name the port under test in X-Port."""
    send = functools.partial(request, proxy=proxy)
    return {
        "GET": send("GET", "/a%2Fb//c;d?e=%20+&e", {"X-Empty": "", "X-Latin": "Köln", "Cookie": "a=1; b=2"}),
        "HEAD": send("HEAD", "/"),
        "DELETE": send("DELETE", "/"),
        "empty POST": send("POST", "/"),
        "upload": send("PUT", "/", body=pattern(1 << 20)),
        "chunked upload": send("POST", "/", body=[b"he", b"llo"]),
        "Expect": send("POST", "/", {"Expect": "100-continue"}, b"hello"),
        "download": send("GET", "/download"),
        "events": send("GET", "/events"),
        **{f"status {status}": send("GET", f"/status/{status}") for status in (204, 304, 404, 503)},
    }


STATIC = {
    "file": request("GET", "/file.txt"),
    "HEAD": request("HEAD", "/file.txt"),
    "gzip": request("GET", "/file.txt", {"Accept-Encoding": "gzip"}),
    "HEAD gzip": request("HEAD", "/file.txt", {"Accept-Encoding": "gzip"}),
    "range": request("GET", "/file.txt", {"Range": "bytes=-100000"}),
    "unsatisfiable range": request("GET", "/file.txt", {"Range": "bytes=9999999-"}),
    "not modified": request("GET", "/file.txt", {"If-None-Match": "*"}),
    "precondition": request("GET", "/file.txt", {"If-Match": '"other"'}),
    "escaped name": request("GET", "/K%C3%B6ln%20100%25.txt"),
    "directory": request("GET", "/folder?a=b"),
    "missing": request("GET", "/missing"),
    "not allowed": request("POST", "/file.txt", body=b"hello"),
    "too large": request("POST", "/file.txt", body=pattern(100_000)),
    "header too large": request("GET", "/file.txt", {"Cookie": "a" * 10_000}),
}
