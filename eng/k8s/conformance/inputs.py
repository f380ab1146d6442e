"""inputs.py SUITE IMAGES REGEX: refuses input that would otherwise fail only minutes later, on the cluster."""

import re
import sys
import tarfile
from pathlib import Path

# The binary embeds its manifests as plain text.
IMAGE = re.compile(rb"^[ -]+image: ([\w.-]+/[\w./-]+:[\w.-]+)$", re.MULTILINE)
SUITE_PACKAGE = b"sigs.k8s.io/gateway-api/conformance"
# Where docker and OCI archives name their images.
INDEXES = ("manifest.json", "index.json")


def needed_images(suite: Path) -> set[str]:
    binary = suite.read_bytes()
    images = {name.decode() for name in IMAGE.findall(binary)}
    if SUITE_PACKAGE not in binary or not images:
        raise ValueError(f"{suite} is not the conformance suite's test binary")
    return images


def index_of(archive: Path) -> str:
    try:
        with tarfile.open(archive) as tar:
            files = [tar.extractfile(member) for member in tar if member.name.removeprefix("./") in INDEXES]
            text = "".join(file.read().decode() for file in files if file)
    except tarfile.TarError as error:
        raise ValueError(f"{archive} is not a complete tar archive") from error
    if not text:
        raise ValueError(f"{archive} is neither a docker nor an OCI archive")
    return text


def check_images(suite: Path, folder: Path) -> None:
    needed = needed_images(suite)
    indexes = "".join(index_of(archive) for archive in folder.glob("*.tar"))
    missing = sorted(image for image in needed if f'"{image}"' not in indexes)
    if missing:
        raise ValueError("\n  ".join([f"set IMAGES to a folder of image archives; no {folder}/*.tar has:", *missing]))


def check_selection(regex: str) -> None:
    try:
        re.compile(regex)
    except re.error as error:
        raise ValueError(f'RUN must be a regular expression, not "{regex}": {error}') from error


if __name__ == "__main__":
    try:
        check_selection(sys.argv[3])
        check_images(Path(sys.argv[1]), Path(sys.argv[2]))
    except (ValueError, OSError) as problem:
        sys.exit(f"conformance: {problem}")
