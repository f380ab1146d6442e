"""free-ports.py FILE...: replaces the ports of launch profiles with free ones. Equal ports stay equal."""
import pathlib
import re
import socket
import sys

# The sockets stay open to the end, so that no port is chosen twice.
sockets = {}


def free_port(match):
    if match[0] not in sockets:
        sockets[match[0]] = socket.create_server(("127.0.0.1", 0))
    return str(sockets[match[0]].getsockname()[1])


for file in map(pathlib.Path, sys.argv[1:]):
    file.write_text(re.sub(r"(?<=localhost:)[0-9]+", free_port, file.read_text()))
