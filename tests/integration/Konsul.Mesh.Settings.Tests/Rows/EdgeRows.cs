using Konsul.Mesh.Settings.Tests.Vocabulary;
using static Konsul.Mesh.Settings.Tests.Rows.SharedRows;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Cell;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Instance;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Outcome;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Request;
using static Konsul.Mesh.Settings.Tests.Vocabulary.Row;

namespace Konsul.Mesh.Settings.Tests.Rows;

/// <summary>The blocks that ingress-gateway shares with attached-listeners and attached-route.</summary>
internal static class EdgeRows
{
    public static IEnumerable<Row> Policy() => Within("Edge: {...}",
    [
        Given("!tested AllowedSources: [10.0.0.0/8]").Then(Call().Gets(Denied)),
        GivenHttp("!tested MaxRequestBytes: 4").Then(Call().WithMethod("POST").Gets(Status(413).Or(ResponseHeader("grpc-status", "8")))),
        GivenHttp("!tested Compress: true").NotIn(Cell.Grpc)
            .Then(Call().WithMethod("POST").WithHeader("accept-encoding", "gzip")
                .Reaches(FirstApi, ResponseHeader("content-encoding", "gzip"))),
        GivenHttp("BasicAuth: {!tested UserFile: $usersFile, !tested Realm: staff}").Then(
            Call().Gets(ResponseHeader("www-authenticate", "Basic realm=\"staff\", charset=\"UTF-8\"")),
            Call().WithHeader("authorization", "Basic YWxpY2U6c2VjcmV0").Reaches(FirstApi)),
        .. Within("Authorizer: {...}", Authorizer(), notIn: Cell.Grpc | AnyRemote | External)
            .Select(row => row.WithInstances(FirstApi, LightAlt)),
    ]);

    /// <param name="tls">The fields that turn TLS on.</param>
    public static IEnumerable<Row> ClientCertificates(string tls) =>
    [
        Given($"{tls}, !tested ClientCAFile: $caFile")
            .Then(Call().OverTls().Gets(ConnectionClosed), Call().WithClientCertificate().Reaches(FirstApi)),
        Given($"{tls}, ClientCAFile: $caFile, !tested AllowUnverifiedClients: true").Then(Call().OverTls().Reaches(FirstApi)),
        Warns($"{tls}, !tested AllowUnverifiedClients: true"),
        Warns("!tested ClientCAFile: $caFile"),
    ];

    /// <summary>The authorizer is alt, which allows a request unless it is told to fail or hang.</summary>
    private static IEnumerable<Row> Authorizer() =>
    [
        GivenHttp("!tested Service: alt, !tested AllowedHeaders: [fail], Timeout: 30s")
            .Then(Call().Reaches(FirstApi), Call().FailingAt(LightAlt).Gets(Status(403))),
        GivenHttp("Service: alt, !tested PathPrefix: /check, !tested AllowedResponseHeaders: [seen-path], Timeout: 30s")
            .Then(Call("/p").WithHeader("seen-path", "forged").Reaches(FirstApi, AppSeesHeader("seen-path", "/check/p"))),
        GivenHttp("Service: alt, !tested MaxBodyBytes: 4").Then(Call().WithMethod("POST").Gets(Status(413))),
        GivenHttp("Service: alt, AllowedHeaders: [hang], !tested Timeout: 20ms").Then(Call().HangingAt(LightAlt).Gets(Status(403))),

        // The check fails, because alt speaks only HTTP/1.1.
        GivenHttp("Service: alt, !tested Protocol: grpc").WithAppsSpeaking("http").Then(Call().Gets(Status(403))),
        Warns("Service: alt, Protocol: grpc, !tested PathPrefix: /check, !tested AllowedHeaders: [k]"),
    ];
}
