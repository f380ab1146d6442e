"""Peering with another mesh, for which a server on the node stands."""

import json

from kube import run
from scenarios import SYSTEM, system

from . import node
from .checks import field_of, prints, prints_within, succeeds_within
from .commands import IN_SYSTEM, Command
from .resources import apply, mesh_resource, secret_value

OTHER_MESH = "127.0.0.1:27500"


def other_mesh(path: str) -> Command:
    return ("curl", "-sS", "--fail-with-body", "-m", "30", f"http://{OTHER_MESH}/v1/{path}")


def create_peering(kind: str, name: str) -> None:
    """Its token is in the Secret of the same name."""
    apply(mesh_resource(kind, SYSTEM, name, {"peer": {"secret": {"name": name, "key": "data"}}}))


def is_active_until_deleted(resource: str, name_in_other_mesh: str) -> None:
    remote_peering = other_mesh(f"peering/{name_in_other_mesh}")
    prints_within(60, '"state":"ACTIVE"', *IN_SYSTEM, "get", resource, "-o", "jsonpath={.status}")
    prints_within(30, '"ACTIVE"', *remote_peering)
    system("delete", resource)
    prints_within(30, '"TERMINATED"', *remote_peering)
    run(*remote_peering, "-X", "DELETE")


def other_mesh_dials() -> None:
    """It dials the chart's mesh gateway."""
    create_peering("PeeringAcceptor", "west")
    succeeds_within(30, *other_mesh("connect/ca/roots"))
    succeeds_within(30, *IN_SYSTEM, "get", "secret", "west")
    request = json.dumps({"PeerName": "acceptor", "PeeringToken": secret_value(SYSTEM, "west", "data")})
    prints(r"^\{\}$", *other_mesh("peering/establish"), "-d", f"@{node.write('establish', request)}")
    is_active_until_deleted("peeringacceptor/west", "acceptor")


def other_mesh_accepts() -> None:
    reply = run(*other_mesh("peering/token"), "-d", json.dumps({"PeerName": "dialer"}))
    token_file = node.write("peering-token", field_of(reply, "PeeringToken") + "\n")
    system("create", "secret", "generic", "east", "--from-file", f"data={token_file}")
    create_peering("PeeringDialer", "east")
    is_active_until_deleted("peeringdialer/east", "dialer")


def peering() -> None:
    """A PeeringAcceptor and a PeeringDialer each make a peering that is active on both sides, and that ends with the resource."""
    server = node.Program(*node.DEV_SERVER, "--insecure-no-acl", "--http-addr", OTHER_MESH, "--grpc-addr", f"{node.ADDRESS}:27503")
    other_mesh_dials()
    other_mesh_accepts()
    server.stop()
