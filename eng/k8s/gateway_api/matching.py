"""Which backend an HTTPRoute or a GRPCRoute selects."""

from .calls import Call
from .case import Case
from .resources import V1, V2, V3, pairs, route, rule

G1, G2, G3 = (f"grpc-{name}" for name in (V1, V2, V3))
RPC = "/gateway_api_conformance.echo_basic.grpcecho.GrpcEcho/Echo"
UNIMPLEMENTED, UNAVAILABLE = 12, 14
METHODS = [Call(f"grpc://{RPC}", G1), Call(f"grpc://{RPC}Two", G2), Call(f"grpc://{RPC}Three", UNIMPLEMENTED)]
HOSTS = {"bar.com": V1, "foo.bar.com": V2, "x.bar.com": V3, "x.y.bar.com": V3, "x.y.foo.com": V3, "foo.com": "", "other.test": ""}


def prefixes(one: str, two: str) -> list[Call]:
    return [
        *(Call(path, one) for path in ("/", "/x", "/v2x", "/x/v2")), *(Call(path, two) for path in ("/v2", "/v2/", "/v2/x")),
        Call("/", one, {"Version": "one"}), Call("/", two, {"Version": "two"}),
    ]


def queries(one: str, two: str) -> list[Call]:
    return [
        Call("/?animal=whale&x=y", one), Call("/?animal=dolphin", two), Call("/?animal=whales", 404), Call("/?color=blue", 404),
        Call("/path1?animal=whale", one), Call("/?animal=whale", two, {"version": "one"}), Call("/path3?animal=shark", one),
        Call("/path4?animal=kraken", one, {"version": "three"}), Call("/path4?animal=kraken", 404), Call("/path5?animal=hydra", one),
    ]


CASES = [
    Case("httproute-simple-same-namespace", [Call("/", V1)], own=[route("simple", rule(V1))]),
    Case("httproute-matching", prefixes(V1, V2)),
    Case("httproute-exact-path-matching", [Call("/one", V1), Call("/two", V2), *(Call(p, 404) for p in ("/", "/one/x", "/two/", "/Two"))]),
    Case("httproute-path-match-order", [
        Call("/match", V1), Call("/match/exact", V2), Call("/match/exact/one", V3),
        Call("/match/x", V3), Call("/match/prefix/x", V1), Call("/match/prefix/one/x", V2)]),
    Case("httproute-header-matching", [
        Call("/", V1, {"Version": "one"}), Call("/", V2, {"Version": "two"}), Call("/", V1, {"Version": "two", "Color": "orange"}),
        Call("/", V2, {"Version": "two", "Color": "blue"}), Call("/", V1, {"Color": "green"}), Call("/", V2, {"Color": "yellow"}),
        Call("/", 404, {"Color": "orange"}), Call("/", 404, {"Other": "one"})]),
    Case("httproute-method-matching", [
        Call("/", V1, method="POST"), Call("/", V2), Call("/", 404, method="PUT"), Call("/path1", V1),
        Call("/", V2, {"version": "one"}, method="PUT"), Call("/path2", V3, {"version": "two"}, method="POST"),
        Call("/path3", V1, method="PATCH"), Call("/path4", V1, {"version": "three"}, method="DELETE"), Call("/path4", 404, method="DELETE"),
        Call("/path5", V1, method="PATCH"), Call("/", V2, {"version": "four"}, method="PATCH")]),
    Case("httproute-query-param-matching", [
        *queries(V1, V2), Call("/?animal=dolphin&color=blue", V3), Call("/?ANIMAL=Whale", V3),
        Call("/path2?animal=whale", V3, {"version": "two"}), Call("/?animal=hydra", V3, {"version": "four"})]),
    Case("httproute-matching-across-routes", [
        Call("a.test/", V1), Call("a.test/new/x", V2), Call("a.test/", V2, {"track": "new"}), Call("b.test/new", V1), Call("c.test/", 404),
    ], own=[
        route("wide", rule(V1), hostnames=["a.test", "b.test"]),
        route("narrow", rule(V2, "/new", {"headers": pairs(track="new")}), hostnames=["a.test"])]),
    Case("httproute-named-rule", [Call("/named", V1), Call("/unnamed", V2)]),
    Case("httproute-weight", [Call("/", {V1: 70, V2: 30})]),
    Case("httproute-listener-hostname-matching", [Call(f"{host}/", to or 404) for host, to in HOSTS.items()]),
    Case("httproute-listener-port-matching", [
        Call("foo.com/", V1), Call("foo.com:8080/", V2), Call("bar.com:8080/", V2), Call("foo.com:8090/", V3), Call("bar.com:8090/", 404)]),
    Case("httproute-hostname-intersection", [
        Call("very.specific.com/s1", V1), Call("/s1", V1, {"Host": "very.specific.com:1234"}), Call("foo.bar.wildcard.io/s2", V2),
        Call("very.specific.com/s3", V3), Call("x.y.anotherwildcard.io/s4", V1),
        *(Call(url, 404) for url in (
            "non.matching.com/s1", "x.nonmatchingwildcard.io/s1", "foo.wildcard.io/s1", "wildcard.io/s2", "x.wildcard.io/s2",
            "x.specific.com/s3", "anotherwildcard.io/s4", "specific.but.wrong.com/s5", "wildcard.io/s5")),
        Call("sub.first.com/", V2, via="httproute-hostname-intersection-all"),
        Call("x.first.com/", 404, via="httproute-hostname-intersection-all"),
    ], {
        "no-intersecting-hosts": {"Accepted": "NoMatchingListenerHostname"},
        "httproute-hostname-intersection": {"listener-1.routes": "2", "listener-2.routes": "1", "listener-3.routes": "1"}}),
    Case("httproute-https-listener", [
        Call("https://example.org/", V1), Call("https://second-example.org/", V2), Call("https://other.test/", 404),
        Call("https://example.org/", 421, {"Host": "second-example.org"}),
    ], via="same-namespace-with-https-listener"),
    Case("grpcroute-exact-method-matching", METHODS),
    Case("grpcroute-weight", [Call(f"grpc://{RPC}", {G1: 70, G2: 30})]),
    Case("grpcroute-named-rule", METHODS),
    Case("grpcroute-header-matching", [
        Call(f"grpc://{RPC}", G1, {"tier": "gold"}), Call(f"grpc://{RPC}", G2, {"tier": "gold", "zone": "b"}),
        Call(f"grpc://{RPC}", G1, {"tier": "gold", "zone": "c"}), Call(f"grpc://{RPC}", G3, {"zone": "d"}),
        Call(f"grpc://{RPC}", UNIMPLEMENTED, {"zone": "b"}),
    ], own=[route(
        "headers", rule(G1, {"headers": pairs(tier="gold")}), rule(G2, {"headers": pairs(tier="gold", zone="b")}),
        rule(G3, {"headers": pairs(zone="c")}, {"headers": pairs(zone="d")}), kind="GRPCRoute")]),
    Case("grpcroute-listener-hostname-matching", [
        Call(f"grpc://{host}{RPC}", f"grpc-{to}" if to else UNIMPLEMENTED) for host, to in HOSTS.items()]),
    Case("grpcroute-invalid-backend", [Call(f"grpc://{RPC}", UNAVAILABLE)], {"*": {"ResolvedRefs": "BackendNotFound"}},
         own=[route("missing", rule("missing"), kind="GRPCRoute")]),
]
