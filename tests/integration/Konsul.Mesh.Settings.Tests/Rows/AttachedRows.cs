using Konsul.Mesh.Settings.Tests.Vocabulary;
using static Konsul.Mesh.Settings.Tests.Rows.SharedRows;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Cell;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Instance;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Outcome;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Request;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Row;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Step;

namespace Konsul.Mesh.Settings.Tests.Rows;

/// <summary>attached-listeners and attached-route.</summary>
internal static class AttachedRows
{
    private const string Parent = "Parent: {Service: web, Datacenter: dc1}";
    private const string Gateway = $"attached-listeners g {Parent}, Listeners: [{{Name: l, Port: $port}}];";
    private const string FirstRoute = $"attached-route r {Parent}, Listeners: [l], ";
    private const string SecondRoute = $"attached-route s {Parent}, Listeners: [l], ";
    private const string ToApi = "Splits: [{Service: api, Weight: 100}]";
    private const string ToAlt = "Splits: [{Service: alt, Weight: 100}]";
    private const string ConsumerRoute = "attached-route r Parent: {Service: api, Datacenter: dc1}, ";

    public static IEnumerable<Row> All() =>
    [
        .. Within(Gateway + "...", OfGateway(), notIn: Sidecar).Select(OnlyWithRequests),
        .. Within(ConsumerRoute + "...", OfConsumer(), notIn: Ingress | AnyRemote).Select(OnlyWithRequests),
    ];

    /// <summary>The rules say that their requests are HTTP, so no protocol gets them a warning.</summary>
    private static Row OnlyWithRequests(Row row) => row.NotIn(row.WarningCells == Everywhere ? Tcp : Tcp | row.WarningCells);

    private static IEnumerable<Row> OfGateway() =>
    [
        .. Within(FirstRoute + "...", Rules()),
        .. Within(FirstRoute + $"Rules: [{{{ToApi}}}]; ...", Attachment().Select(row => row.WithInstances(FirstApi, LightAlt))),
        .. Within(FirstRoute + $"Rules: [{{{ToApi}}}]; attached-listeners g Listeners: [{{...}}]",
            EdgeRows.ClientCertificates("CertFiles: [$bundleFile]")),
        .. Within(FirstRoute + $"Rules: [{{{ToAlt}}}], Backends: [{{...}}]", Backends(), notIn: AnyRemote | External),

        // The third instance requires a client certificate.
        Given(FirstRoute + $"Rules: [{{{ToApi}}}], Backends: [{{Service: api, TLS: {{Hostname: site.test, CACertificates: $ca}}}}]; "
                + "service-defaults api Protocol: tcp; attached-listeners g !tested BackendCertFile: $bundleFile")
            .NotIn(AnyRemote | External | Cell.LibraryApp).WithAppsBehindTls().WithInstances(ThirdApi)
            .Then(Call().Reaches(ThirdApi)),
    ];

    private static IEnumerable<Row> OfConsumer() =>
    [
        Given($"!tested Parent.Service: api, Rules: [{{!tested Route.Match.HTTP.PathPrefix: /p, {ToAlt}}}]")
            .WithInstances(FirstApi, LightAlt)
            .Then(Call("/p").Reaches(LightAlt), Call("/q").Gets(Status(404))),
        Given($"!tested Rules: [{{{ToApi}}}]; service-router api Routes: [{{Response.StatusCode: 403}}]").Then(Call().Reaches(FirstApi)),
        Given($"!tested Rules: [{{{ToApi}}}]; "
                + "attached-route s Namespace: other, Parent: {Service: api, Namespace: default, Datacenter: dc1}, "
                + "Rules: [{Precedence: 9, Route.Response.StatusCode: 403}]")
            .Then(Call().Reaches(FirstApi)),
    ];

    private static IEnumerable<Row> Rules() =>
    [
        .. Within($"Rules: [{{Route.Match.HTTP: {{...}}, {ToAlt}}}, {{{ToApi}}}]", RouterRows.MatchesThatLeadToAlt(), AnyRemote | External),
        .. Within($"Rules: [{{{ToApi}, Route: {{Match.HTTP.PathPrefix: /, Destination: {{...}}}}}}];" + RoundRobin.TrimEnd(';'),
            RouterRows.Destination()),
        .. Within("Rules: [{Route: {Match.HTTP.PathPrefix: /, ...}}]", RouterRows.Responses(), notIn: AnyRemote | External),
        .. Within($"Rules: [{{{ToApi}, Route: {{Match.HTTP.PathPrefix: /, ...}}}}]", RouterRows.Actions(), notIn: AnyRemote | External),
        .. Within("Rules: [{Splits: [{Service: api, Weight: 100, ...}]}]", [.. HeaderEdits(), Warns("!tested ServiceSubset: light")]),
        .. Within($"Rules: [{{{ToApi}, Route: {{...}}}}]",
        [
            .. RouterRows.AsEitherMirror(
                Given("!tested Service: alt").WithInstances(FirstApi, LightAlt)
                    .ThenEventually(Call().Reaches(FirstApi), WasVisited(LightAlt)),
                Warns("Service: alt, !tested ServiceSubset: light")),
            Warns("!tested Destination.Service: alt"),
            Warns("!tested Destination.ServiceSubset: light"),
        ]),
        .. Within($"Rules: [{{{ToApi}, ...}}]", EdgeRows.Policy()),
        Given("Rules: [{Splits: [{!tested Service: api, !tested Weight: 75}, {Service: alt, Weight: 25}]}]")
            .WithInstances(FirstApi, LightAlt)
            .Then(Calls(12).GetBetween(2, 4, ServedBy(LightAlt), otherwise: ServedBy(FirstApi))),
    ];

    private static IEnumerable<Row> Attachment() =>
    [
        // The authorizer is alt, so a call that fails there is denied.
        Given("attached-route r Rules: [{!tested Route.CORS.AllowOrigins: [*]}]; "
                + "service-defaults web EnvoyExtensions: [{Name: builtin/ext-authz, "
                + "Arguments.Config.HttpService: {Target: {Service.Name: alt, Timeout: 30s}, "
                + "AuthorizationRequest.AllowedHeaders: [{Exact: fail}]}}]")
            .NotIn(Cell.Grpc)
            .Then(
                Call().Reaches(FirstApi),
                Call().FailingAt(LightAlt).WithHeader("origin", "o").Gets(Status(403), ResponseHeader("access-control-allow-origin", "o")),
                Call().WithMethod("OPTIONS").FailingAt(LightAlt).WithHeader("origin", "o")
                    .WithHeader("access-control-request-method", "PUT").Gets(Status(204))),
        Given(SecondRoute + $"Rules: [{{!tested Precedence: 1, {ToAlt}}}]").Then(Call().Reaches(LightAlt)),
        Given(SecondRoute + $"Rules: [{{{ToAlt}}}]; attached-route r !tested Order: later").Then(Call().Reaches(LightAlt)),
        Given(SecondRoute + $"!tested Parent.Datacenter: dc2, Rules: [{{Precedence: 1, {ToAlt}}}]").Then(Call().Reaches(FirstApi)),
        Given(SecondRoute + $"!tested Parent.Cluster: west, Rules: [{{Precedence: 1, {ToAlt}}}]").Then(Call().Reaches(FirstApi)),
        Given(SecondRoute + $"!tested Hostnames: [*.a.test], Rules: [{{Route.Match.HTTP.PathExact: /, {ToAlt}}}]").Then(
            Call().WithHost("B.c.a.test:80").Reaches(LightAlt),
            Call().WithHost("a.test").Reaches(FirstApi),
            Call("/p").WithHost("b.a.test").Reaches(FirstApi)),
        Given($"attached-route s {Parent}, !tested Listeners: [m], Rules: [{{Route.Match.HTTP.PathExact: /, {ToAlt}}}];"
                + "attached-listeners g Listeners: [{}, {!tested Name: m, !tested Port: $port, !tested Hostname: a.test}]")
            .Then(Call().WithHost("a.test").Reaches(LightAlt), Call("/p").WithHost("a.test").Gets(Status(404)), Call().Reaches(FirstApi)),
        Given($"attached-listeners w {Parent}, !tested Parent.Cluster: west, Listeners: [{{Name: m, Port: $port, Hostname: a.test}}]")
            .Then(Call().WithHost("a.test").Reaches(FirstApi)),
        Given("attached-listeners g !tested Parent.Service: web, !tested Parent.Datacenter: dc1, "
                + "Listeners: [{!tested CertFiles: [$bundleFile]}]")
            .Then(Call().OverTls().Reaches(FirstApi, SiteCertificate)),
        Given("attached-listeners g Listeners: [{!tested Protocol: tcp}]; attached-route r Rules: [{Route.Match.HTTP.PathExact: /p}]")
            .Then(Call("/q").Reaches(FirstApi)),
        Given("attached-listeners g Listeners: [{CertFiles: [$bundleFile]}, "
                + "{Name: m, Port: $port, !tested Hostname: a.test, CertFiles: [/no]}]")
            .NotIn(Cell.Grpc)
            .Then(
                Call().OverTls().Reaches(FirstApi, SiteCertificate),
                Call().OverTls().WithHost("a.test").Gets(Status(421), SiteCertificate)),
    ];

    private static IEnumerable<Row> Backends() =>
    [
        Given("!tested Service: alt, !tested Addresses: ['127.0.0.1:$lightAltHttpPort']").NotIn(Cell.Grpc)
            .Then(Call().Reaches(LightAlt, AppSeesHeader("host", "api.ingress.test"))),
        Given("Service: alt, !tested Addresses: ['127.0.0.1:$lightAltGrpcPort']").NotIn(Http1).Then(Call().Reaches(LightAlt)),
        Given("Service: alt, !tested Http2: true, Addresses: ['127.0.0.1:$lightAltGrpcPort']").NotIn(Cell.Grpc)
            .Then(Call().Reaches(LightAlt)),
        .. Within("Service: alt, Addresses: ['127.0.0.1:$lightAltHttpsPort'], TLS: {...}",
        [
            Given("!tested Hostname: site.test, !tested CACertificates: $ca").Then(Call().Reaches(LightAlt)),
            Given("Hostname: other.test, CACertificates: $ca, !tested SubjectAltNames: [site.test]").Then(Call().Reaches(LightAlt)),
        ], notIn: Cell.Grpc),
    ];
}
