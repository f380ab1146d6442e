"""The Python side of the protocol in README.md."""
import hashlib
import json
import os
import sys
from collections.abc import Callable, Iterable, Mapping

Fields = dict[str, str]
Case = Callable[[int, Fields], None]

DEADLINE = float(os.environ.get("KONSUL_FIDELITY_DEADLINE", "60"))


def pattern(size: int) -> bytes:
    """The period is prime, so a lost or repeated buffer changes the digest."""
    return (bytes(range(251)) * (size // 251 + 1))[:size]


def describe(data: bytes) -> str:
    return repr(data)[2:-1] if len(data) <= 200 else f"{len(data)} bytes {hashlib.sha256(data).hexdigest()[:8]}"


def header_fields(prefix: str, headers: Iterable[tuple[str, str]]) -> Fields:
    fields: Fields = {}
    for name, value in headers:
        key, text = f"{prefix} {name.lower()}", describe(value.encode("latin-1"))
        fields[key] = f"{fields[key]} | {text}" if key in fields else text
    return fields


def serve(ports: Mapping[str, int], suites: Mapping[str, Mapping[str, Case]]) -> None:
    print(json.dumps(ports), flush=True)
    for line in sys.stdin:
        suite, port = line.split()
        results: dict[str, Fields] = {}
        for name, case in suites[suite].items():
            seen = results[name] = {}
            try:
                case(int(port), seen)
            except Exception as error:
                seen["failure"] = repr(error)
        print(json.dumps(results), flush=True)
