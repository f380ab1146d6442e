using System.Net.Security;
using System.Security.Authentication;
using Konsul.Mesh.Settings.Tests.Vocabulary;
using static Konsul.Mesh.Settings.Tests.Rows.SharedRows;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Cell;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Instance;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Outcome;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Request;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Row;

namespace Konsul.Mesh.Settings.Tests.Rows;

/// <summary>ingress-gateway and terminating-gateway.</summary>
internal static class GatewayRows
{
    private const string Files = "!tested CertFile: $certFile, !tested KeyFile: $keyFile";
    private const TlsCipherSuite Suite = TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256;

    public static IEnumerable<Row> All() =>
    [
        .. Within(Idp + RoundRobin + "ingress-gateway web ...",
        [
            .. Tls(),
            .. Within("Defaults: {...}", Upstream()),
            .. Within("Listeners: [{...}]", [.. Tls(), RequiresJwt(), .. Listener()]),
            .. Within("Listeners: [{Services: [{...}]}]",
                [.. Upstream(), .. HeaderEdits(), .. EdgeRows.Policy(), RequiresJwt(), .. Within("TLS: {...}", NoTls())]),
            GivenHttp("Listeners: [{Services: [{!tested ResponseHeaders.Set.k: v}]}]; "
                    + "rate-limit web Limits: [{Name: n, Limit: 1, Window: 1h}]")
                .Then(Call().Reaches(FirstApi), Call().Gets(Status(429), ResponseHeader("k", "v"))),
            GivenHttp("TLS.Enabled: true; service-router api Routes: [{!tested Redirect.Host: h.test}]").NotIn(Cell.Grpc)
                .Then(Call().OverTls().Gets(Status(302), ResponseHeader("location", "https://h.test/"))),
            Warns("Listeners: [{}, {Port: $sparePort, Services: [{Name: api, !tested MaxConnections: 1}]}]"),
        ], notIn: Sidecar),
        .. Within("terminating-gateway egress Services: [{...}]",
        [
            Given("!tested Name: api, !tested CAFile: $caFile, !tested SNI: site.test").WithAppsBehindTls().Then(Call().Reaches(FirstApi)),

            // The third instance requires a client certificate, and is registered by a host name.
            Given($"CAFile: $caFile, {Files}").WithAppsBehindTls().WithInstances(ThirdApi).Then(Call().Reaches(ThirdApi)),
            GivenHttp("!tested DisableAutoHostRewrite: true").WithInstances(ThirdApi)
                .Then(Call().WithHost("api.ingress.test").Reaches(ThirdApi, AppSeesHeader("host", "api.ingress.test"))),
        ], notIn: Local | Remote),
    ];

    private static IEnumerable<Row> Upstream() => [.. Limits(), .. Outliers().Select(row => row.NotIn(AnyExternal))];

    private static IEnumerable<Row> Listener() =>
    [
        Given("!tested Port: $sparePort, Services: [{!tested Name: alt}]").WithInstances(LightAlt)
            .Then(Call().ToSparePort().WithHost("alt.ingress.test").Reaches(LightAlt)),
        Given("!tested Protocol: $protocol").NotIn(Tcp).Then(Call().Reaches(FirstApi), Call().WithHost("other.test").Gets(Status(404))),
        GivenHttp("Services: [{!tested Name: *}]").NotIn(AnyRemote | External).Then(Call().Reaches(FirstApi)),
        GivenHttp("Services: [{!tested Hosts: [Site.Test., bücher.test]}]")
            .Then(Call().WithHost("site.test").Reaches(FirstApi), Call().WithHost("xn--bcher-kva.test.").Reaches(FirstApi)),
        GivenHttp("Services: [{!tested Hosts: [site.test]}, {Name: alt, !tested Hosts: ['site.test:9443']}]")
            .WithInstances(FirstApi, LightAlt)
            .Then(Call().WithHost("site.test").Reaches(FirstApi), Call().WithHost("site.test:9443").Reaches(LightAlt)),
        Given($"TLS.Enabled: true, Services: [{{TLS: {{{Files}}}}}]").Then(Call().OverTls().Reaches(FirstApi, SiteCertificate)),
    ];

    private static IEnumerable<Row> Tls() => Within("TLS: {...}",
    [
        Given($"!tested Enabled: true, {Files}").Then(Call().OverTls().Reaches(FirstApi, SiteCertificate)),
        Given("Enabled: true, !tested TLSMinVersion: TLSv1_3").Then(
            Call().OverTls(SslProtocols.Tls12).Gets(ConnectionClosed),
            Call().OverTls().Reaches(FirstApi, MeshCertificate, TlsVersion(SslProtocols.Tls13))),
        Given($"Enabled: true, !tested TLSMaxVersion: TLSv1_2, !tested CipherSuites: [{Suite}]")
            .Then(Call().OverTls().Reaches(FirstApi, MeshCertificate, TlsVersion(SslProtocols.Tls12), CipherSuite(Suite))),
        Warns("Enabled: true, !tested TLSMinVersion: TLSv1_0"),
        Warns($"!tested TLSMinVersion: TLSv1_2, !tested CipherSuites: [{Suite}]"),
        .. EdgeRows.ClientCertificates("Enabled: true"),
        .. NoTls(),
    ]);

    private static IEnumerable<Row> NoTls() => [Warns(Files), Warns("!tested SDS: {ClusterName: c, CertResource: r}")];
}
