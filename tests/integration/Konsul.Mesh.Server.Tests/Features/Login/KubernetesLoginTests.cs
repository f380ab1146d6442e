using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Konsul.Mesh.Server.Features.Login;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Tests.Features.Login;

/// <summary>In the fake API server, the bearer token ACCOUNT.POD is bound to a pod in prod that claims the service POD.</summary>
public sealed class KubernetesLoginTests(AclServer acl) : IClassFixture<AclServer>, IAsyncLifetime
{
    private const string Accounts = """
        [{"metadata":{"name":"default"}},{"metadata":{"name":"api"}},
         {"metadata":{"name":"legacy","annotations":{"konsul.io/service-name":"billing"}}}]
        """;

    private readonly ConcurrentQueue<(string Connection, string Authorization)> _requests = new();
    private readonly X509Certificate2 _certificate = LoopbackCertificate.Create();
    private WebApplication _api = null!;

    private Uri Address => new(_api.Urls.Single());

    public async ValueTask InitializeAsync()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().UseKestrelHttpsConfiguration()
            .ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listen => listen.UseHttps(_certificate)));
        _api = builder.Build();
        _api.Run(RespondAsync);
        await _api.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _api.DisposeAsync();
        _certificate.Dispose();
    }

    [Fact]
    public async Task Login_GivesAPodOnlyAServiceOfItsAccount()
    {
        var config = new JsonObject
        {
            ["Host"] = Address.ToString(),
            ["CACert"] = _certificate.ExportCertificatePem(),
            ["ServiceAccountJWT"] = "reviewer",
            ["Audiences"] = new JsonArray("konsul-mesh"),
            ["VerifyPod"] = true,
        };
        await acl.MustAsync("PUT", "/v1/acl/auth-method", $$"""{"Name":"k8s","Type":"kubernetes","Config":{{config}}}""");
        await acl.MustAsync("PUT", "/v1/acl/binding-rule", """{"AuthMethod":"k8s","BindType":"service","BindName":"${pod.service}"}""");
        (string Bearer, int Status, string Text)[] cases =
        [
            ("api.api", 200, "\"ServiceName\":\"prod/api\""),
            ("legacy.billing", 200, "\"ServiceName\":\"prod/billing\""),
            ("default.web", 200, "\"ServiceName\":\"prod/web\""),
            ("api.billing", 403, "cannot claim the service \"billing\": it runs as the service account \"api\""),
            ("default.api", 403, "it belongs to the service account \"api\""),
            ("default.billing", 403, "it belongs to the service account \"legacy\""),
            ("default.staging%2Fapi", 403, "the name may contain only"),
            ("api.replaced", 403, "was deleted"),
            ("api.", 403, "not bound to a pod"),
            ("api.other-audience", 403, "not for the audience konsul-mesh"),
            ("api.outage", 503, "responded 500"),
        ];

        foreach (var (bearer, status, text) in cases)
        {
            var reply = await LoginAsync(bearer);
            Assert.True((int)reply.Status == status && reply.Text.Contains(text, StringComparison.Ordinal), $"{bearer}: {reply.Text}");
        }

        var description = (await LoginAsync("api.api")).Json.Text("Description");
        Assert.Equal("""token created via login: {"pod":"prod/api","pod-uid":"uid-api"}""", description);
        Assert.Single(_requests.Distinct());
        await _api.StopAsync();
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await LoginAsync("api.api")).Status);
    }

    [Fact]
    public async Task InCluster_RereadsTheServersTokenAndCa()
    {
        using var account = new TemporaryFolder();
        using var stale = LoopbackCertificate.Create();
        using var api = new KubernetesApi(
            new Dictionary<string, string> { ["KUBERNETES_SERVICE_HOST"] = Address.Host, ["KUBERNETES_SERVICE_PORT"] = $"{Address.Port}" },
            account.Path);
        async Task VerifyAsync(string token, X509Certificate2 ca)
        {
            await File.WriteAllTextAsync(account.File("token"), token);
            await File.WriteAllTextAsync(account.File("ca.crt"), ca.ExportCertificatePem());
            var review = new KubernetesReview(KubernetesConfig.Parse("""{"InCluster":true}"""), api);
            await review.VerifyAsync("api.api", CancellationToken.None);
        }

        await Assert.ThrowsAsync<KubernetesApiException>(() => VerifyAsync("zero", stale));
        await VerifyAsync("one", _certificate);
        await VerifyAsync("two\n", _certificate);

        Assert.Equal(["Bearer one", "Bearer two"], _requests.Select(r => r.Authorization));
        Assert.Throws<FormatException>(() => KubernetesConfig.Parse($$"""{"InCluster":true,"Host":"{{Address}}"}"""));
    }

    private static string Review(JsonNode spec)
    {
        var (account, pod) = (((string)spec["token"]!).Split('.')[0], ((string)spec["token"]!).Split('.')[1]);
        return $$$"""
            {"status":{"authenticated":true,"audiences":{{{(pod == "other-audience" ? null : spec["audiences"]) ?? new JsonArray()}}},
             "user":{"username":"system:serviceaccount:prod:{{{account}}}","uid":"u","extra":{
               "authentication.kubernetes.io/pod-name":["{{{pod}}}"],"authentication.kubernetes.io/pod-uid":["uid-{{{pod}}}"]} } } }
            """;
    }

    private Task<Reply> LoginAsync(string bearer) => acl.AsAsync(
        null, "POST", "/v1/acl/login", $$$"""{"AuthMethod":"k8s","BearerToken":"{{{bearer}}}","Meta":{"pod":"staging/x","pod-uid":"x"}}""");

    private async Task RespondAsync(HttpContext http)
    {
        _requests.Enqueue((http.Connection.Id, http.Request.Headers.Authorization.ToString()));
        var body = http.Request.Path.Value!.Split('/')[4..] switch
        {
            ["tokenreviews"] => Review((await JsonNode.ParseAsync(http.Request.Body))!["spec"]!),
            ["prod", "pods", "replaced"] => """{"metadata":{"uid":"another"}}""",
            ["prod", "pods", not "outage" and var pod] =>
                $$"""{"metadata":{"uid":"uid-{{pod}}","annotations":{"konsul.io/service-name":"{{Uri.UnescapeDataString(pod)}}"} } }""",
            ["prod", "serviceaccounts"] => $$"""{"items":{{Accounts}}}""",
            ["prod", "serviceaccounts", var name] =>
                JsonNode.Parse(Accounts)!.AsArray().Single(a => (string?)a!["metadata"]!["name"] == name)!.ToJsonString(),
            _ => null,
        };
        http.Response.StatusCode = body is null ? 500 : 200;
        await http.Response.WriteAsync(body ?? "");
    }
}
