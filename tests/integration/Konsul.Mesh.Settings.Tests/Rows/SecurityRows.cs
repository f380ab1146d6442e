using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Settings.Tests.Vocabulary;
using static Konsul.Mesh.Settings.Tests.Rows.SharedRows;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Cell;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Instance;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Outcome;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Request;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Row;

namespace Konsul.Mesh.Settings.Tests.Rows;

/// <summary>service-intentions and jwt-provider.</summary>
internal static class SecurityRows
{
    private const string Required = "service-intentions api JWT.Providers: [{Name: idp}], Sources: [{Name: web, Action: allow}];";

    public static IEnumerable<Row> All() =>
    [
        .. Within(Idp + "service-intentions api ...",
        [
            Given("Sources: [{!tested Name: web, !tested Action: deny}]").Then(Call().Gets(Denied)),
            .. Within("Sources: [{Name: web, Action: allow}], ...", [RequiresJwt()]),
            .. Within("Sources: [{Name: web, Permissions: [{!tested Action: allow, ...}, {Action: deny, HTTP.PathPrefix: /}]}]",
                [RequiresJwt()]),
            .. Within("Sources: [{Name: web, Permissions: [{Action: deny, HTTP: {...}}]}]",
                RequestMatches(matching => matching.Gets(Status(403)))),
        ]),
        GivenHttp("""
            service-intentions api Sources: [{Name: web, Permissions: [{Action: allow, HTTP.PathPrefix: /public}]}];
            service-intentions * Sources: [{Name: web, Action: deny}]
            """).Then(Call("/public").Reaches(FirstApi), Call("/admin").Gets(Status(403))),
        .. Within(Required + Idp + "jwt-provider idp ...", Tokens()),
        .. Within(Required + "jwt-provider idp Audiences: [admin], JSONWebKeySet: {...}", Keys()),
        GivenHttp(Required + "jwt-provider idp !tested Audiences: [admin], JSONWebKeySet.Local.JWKS: $jwksBase64")
            .Then(CallAsAdmin.Reaches(FirstApi), CallAsGuest.Gets(Status(401))),
    ];

    /// <summary>The issuer, the audience and the role of a token are all admin, or all guest.</summary>
    private static IEnumerable<Row> Tokens() =>
    [
        GivenHttp("!tested Issuer: admin").Then(CallAsAdmin.Reaches(FirstApi), CallAsGuest.Gets(Status(401))),
        GivenHttp("!tested ClockSkewSeconds: 7200").Then(Call("/?access_token=$expiredToken").Reaches(FirstApi)),
        GivenHttp("Locations: [{Header: {!tested Name: k, !tested ValuePrefix: t-, !tested Forward: true}}]")
            .Then(Call().WithHeader("k", "t-$adminToken").Reaches(FirstApi, AppSeesHeaderMatching("k", "t-.+"))),
        GivenHttp("Locations: [{!tested QueryParam.Name: q}, {!tested Cookie.Name: c}]").Then(
            Call("/?q=$adminToken").Reaches(FirstApi),
            Call().WithHeader("cookie", "c=$adminToken").Reaches(FirstApi),
            CallAsAdmin.Gets(TokenRejected)),

        // The app gets only the payload: a JSON object in Base64 with padding.
        GivenHttp("Forwarding: {!tested HeaderName: k, !tested PadForwardPayloadHeader: true}")
            .Then(CallAsAdmin.WithHeader("k", "forged").Reaches(FirstApi, AppSeesHeaderMatching("k", "ey[^,]+="))),
        GivenHttp("!tested Locations: [{Header.Name: k}]")
            .Then(Call().WithHeader("k", "$adminToken").Reaches(FirstApi, AppSeesNoHeader("k"))),
        GivenHttp("!tested CacheConfig.Size: 7").ThenConfigures(mesh => Provider(mesh).CacheConfig?.Size == 7, NeedsClock),
    ];

    /// <summary>Every HTTP app serves the key set.</summary>
    private static IEnumerable<Row> Keys() =>
    [
        GivenHttp("!tested Local.JWKS: $jwksBase64").Then(CallAsAdmin.Reaches(FirstApi)),
        GivenHttp("!tested Local.Filename: $jwksFile").ThenEventually(CallAsAdmin.Reaches(FirstApi)),
        GivenHttp("!tested Remote.URI: 'http://127.0.0.1:$lightAltHttpPort'").ThenEventually(CallAsAdmin.Reaches(FirstApi)),
        .. Within("Remote: {URI: 'https://localhost:$lightAltHttpsPort', JWKSCluster.TLSCertificates: {...}}",
        [
            GivenHttp("!tested TrustedCA.Filename: $caFile").ThenEventually(CallAsAdmin.Reaches(FirstApi)),
            GivenHttp("!tested TrustedCA.InlineString: $ca").ThenEventually(CallAsAdmin.Reaches(FirstApi)),
            GivenHttp("!tested TrustedCA.InlineBytes: $caBase64").ThenEventually(CallAsAdmin.Reaches(FirstApi)),
            Warns("!tested TrustedCA.EnvironmentVariable: V"),
            Warns("!tested CaCertificateProviderInstance: {InstanceName: i, CertificateName: c}"),
        ]),
        .. Within("Remote: {URI: 'http://127.0.0.1:$lightAltHttpPort', ...}",
        [
            GivenHttp("!tested RequestTimeoutMs: 6, !tested CacheDuration: 7s, "
                    + "RetryPolicy.RetryPolicyBackOff: {!tested BaseInterval: 8s, !tested MaxInterval: 9s}")
                .ThenConfigures(
                    mesh => Provider(mesh).JsonWebKeySet!.Remote is
                    {
                        RequestTimeoutMs: 6,
                        CacheDuration.TotalSeconds: 7,
                        RetryPolicy.RetryPolicyBackOff: { BaseInterval.TotalSeconds: 8, MaxInterval.TotalSeconds: 9 },
                    },
                    NeedsClock),
            Warns("!tested FetchAsynchronously: true, !tested RetryPolicy.NumRetries: 1"),
            Warns("!tested JWKSCluster: {DiscoveryType: STATIC, ConnectTimeout: 1s, TLSCertificates.TrustedCA.Filename: $caFile}"),
        ]),
    ];

    private static JwtProvider Provider(IProxyConfigurations mesh) =>
        mesh.Destination.OutsideIntentions.GetValueOrDefault("api", mesh.Destination.Intentions).TokenProviders.Single();
}
