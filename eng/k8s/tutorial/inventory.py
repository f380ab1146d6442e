"""What the cluster holds, to compare before and after the tutorial."""

from kube import run

# Kubernetes deletes events by itself, after an hour.
EXPIRING_KINDS = {"events", "events.events.k8s.io"}
# A kubelet creates the lease for its heartbeats by itself, some seconds after its node is ready.
NODE_LEASE_PREFIX = "Lease kube-node-lease "
COLUMNS = "KIND:.kind,NAMESPACE:.metadata.namespace,NAME:.metadata.name"


def objects() -> set[str]:
    """Every object that can be listed, except events and the nodes' leases, as its kind, namespace and name."""
    listable_kinds = set(run("kubectl", "api-resources", "--verbs=list", "-o", "name").split())
    kinds = ",".join(sorted(listable_kinds - EXPIRING_KINDS))
    table = run("kubectl", "get", kinds, "--all-namespaces", "--no-headers", "-o", f"custom-columns={COLUMNS}")
    rows = {" ".join(row.split()) for row in table.splitlines()}
    return {row for row in rows if not row.startswith(NODE_LEASE_PREFIX)}


def mesh_images() -> list[str]:
    """The node's images of the mesh's programs."""
    names = run("ctr", "images", "list", "--quiet").split()
    return [name for name in names if name.rpartition("/")[2].startswith("konsul")]
