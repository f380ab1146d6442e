using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.EndToEnd.Tests.Proxyless;

public sealed class XdsAuthorizationTests(ProxylessMesh mesh) : ProxylessTestBase(mesh)
{
    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Intention_DenyOrNone_ServerRefusesOnlyThatCaller(string server)
    {
        foreach (var deny in (string[])[""", {"Name": "proxied", "Action": "deny"}""", ""])
        {
            await Mesh.AllowAsync(server);
            await UntilAsync(Proxied, server, server);

            await SetSourcesAsync(server, $$"""{"Name": "web", "Action": "allow"}{{deny}}""");

            await UntilAsync(Proxied, server, Denied);
            await UntilAsync(Python, server, server);
        }
    }

    [Theory]
    [InlineData(Python)]
    [InlineData(Node)]
    [InlineData(Go)]
    [InlineData(Proxied)]
    public async Task Intention_DeniesProxylessClient_CallsFail(string server)
    {
        await SetSourcesAsync(server, """{"Name": "web", "Action": "deny"}""");

        // A denied service also leaves the client's directory, so either side may end the call.
        foreach (var language in ProxylessMesh.Languages)
        {
            await Eventually.HoldsAsync($"{language} is refused", async () =>
            {
                var calls = await Mesh.Clients[language].CallAsync($"xds:///{server}", count: 3);
                return calls.Are(Denied) || calls.Are("UNAVAILABLE") ? null : $"{calls}";
            });
        }
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Intention_ByMethodAndHeader_FirstMatchDecides(string server)
    {
        await SetSourcesAsync(server, """
            {"Name": "web", "Permissions": [
              {"Action": "deny", "HTTP": {"Header": [{"Name": "X-Role", "Exact": "guest"}]}},
              {"Action": "allow", "HTTP": {"PathExact": "/test.Echo/Get", "Methods": ["POST"]}},
              {"Action": "allow", "HTTP": {"PathPrefix": "/test.Echo/", "Header": [{"Name": "x-role", "Prefix": "admin"}]}}]}
            """);

        foreach (var client in ProxylessMesh.Languages)
        {
            await UntilAsync(client, server, Denied, "Put");
            await UntilAsync(client, server, server, "Get");
            await UntilAsync(client, server, Denied, "Get", "x-role:guest");
            await UntilAsync(client, server, server, "Put", "x-role:administrator");
        }
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Intention_RegexAndInvertedHeader_DeniesWhenHeaderIsMissing(string server)
    {
        await SetSourcesAsync(server, """
            {"Name": "web", "Permissions": [
              {"Action": "deny", "HTTP": {"PathRegex": ".*/G|.*/Put", "Header": [{"Name": "x-role", "Exact": "admin", "Invert": true}]}},
              {"Action": "allow", "HTTP": {"PathPrefix": "/"}}]}
            """);

        await UntilAsync(Python, server, Denied, "Put");
        await UntilAsync(Python, server, Denied, "Put", "x-role:guest");
        await UntilAsync(Python, server, server, "Put", "x-role:admin");
        await UntilAsync(Python, server, server, "Get");
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Intention_DenyByPresenceOrIgnoringCase_MissesNoSpelling(string server)
    {
        await SetSourcesAsync(server, """
            {"Name": "web", "Permissions": [
              {"Action": "deny", "HTTP": {"Header": [{"Name": "x-debug", "Present": true}]}},
              {"Action": "deny", "HTTP": {"Header": [{"Name": "x-role", "Contains": "Gu.st", "IgnoreCase": true}]}},
              {"Action": "allow", "HTTP": {"PathPrefix": "/"}}]}
            """);

        await UntilAsync(Python, server, Denied, header: "x-debug:1");
        await UntilAsync(Python, server, Denied, header: "x-debug:");
        await UntilAsync(Python, server, Denied, header: "x-role:a-gU.ST-b");
        await UntilAsync(Python, server, server, header: "x-role:guest");
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Intention_ChangesUnderLoad_AllowedCallsNeverFail(string server)
    {
        await UnderLoadAsync(Mesh.Paths.Where(path => path.Service == server), ChangeAsync(), pauseMilliseconds: 1);

        // A Node server drains its connections whenever its rules change.
        async Task ChangeAsync()
        {
            for (var round = 0; round < 5; round++)
            {
                await SetSourcesAsync(server, """
                    {"Name": "*", "Permissions": [{"Action": "allow", "HTTP": {"PathExact": "/test.Echo/Get"}}]}
                    """);
                await UntilAsync(Python, server, Denied, "Put");
                await Mesh.AllowAsync(server);
                await UntilAsync(Python, server, server, "Put");
            }
        }
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Intention_Wildcard_YieldsToExactSource(string server)
    {
        await SetSourcesAsync(server, """{"Name": "*", "Action": "allow"}, {"Name": "proxied", "Action": "deny"}""");

        await UntilAsync(Proxied, server, Denied);
        await UntilAsync(Python, server, server);
        await UntilAsync(Node, server, server);
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Intention_RequiresJwt_FailsClosed(string server)
    {
        using var issuer = new TestJwt();
        var keys = Convert.ToBase64String(Encoding.UTF8.GetBytes(issuer.KeySet));
        await Mesh.ConfigureAsync(
            "jwt-provider", "idp", $$""" "Issuer": "idp", "Audiences": ["*"], "JSONWebKeySet": {"Local": {"JWKS": "{{keys}}"} } """);
        await Mesh.ConfigureAsync("service-intentions", server, """
            "JWT": {"Providers": [{"Name": "idp"}]}, "Sources": [{"Name": "web", "Action": "allow"}]
            """);

        var token = issuer.Sign("RS256", """{"iss": "idp", "exp": 4102444800}""");
        await UntilAsync(Python, server, Denied);
        await UntilAsync(Node, server, Denied, header: $"authorization:Bearer {token}");
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task Intention_ChangesDuringTheHandshake_OldOneDoesNotServeTheConnection(string server)
    {
        using var early = new TcpClient();
        await early.ConnectAsync(IPAddress.Loopback, Mesh.Servers[server].Port);

        await SetSourcesAsync(server, """{"Name": "web", "Permissions": [{"Action": "allow", "HTTP": {"PathExact": "/test.Echo/Get"}}]}""");
        await UntilAsync(Python, server, Denied, "Put");

        using var identity = X509Certificate2.CreateFromPemFile(Mesh.PathOf("web/cert.pem"), Mesh.PathOf("web/key.pem"));
        var chain = new X509Certificate2Collection();
        chain.ImportFromPemFile(Mesh.PathOf("web/cert.pem"));
        var handler = new SocketsHttpHandler { UseProxy = false, ConnectCallback = (_, _) => new(early.GetStream()) };
        handler.SslOptions.ClientCertificateContext = SslStreamCertificateContext.Create(identity, chain, offline: true);
        handler.SslOptions.RemoteCertificateValidationCallback = (_, certificate, _, _) => certificate is not null;
        using var client = new HttpClient(handler) { DefaultRequestVersion = HttpVersion.Version20 };
        client.DefaultRequestHeaders.TE.Add(new("trailers"));
        using var message = new ByteArrayContent([0, 0, 0, 0, 1, 65]) { Headers = { ContentType = new("application/grpc") } };
        using var response = await client.PostAsync("https://localhost/test.Echo/Put", message);

        var status = response.Headers.Concat(response.TrailingHeaders).Single(h => h.Key == "grpc-status").Value.Single();
        Assert.Equal(server == Node ? "14" : "7", status);
    }

    [Theory]
    [MemberData(nameof(Languages))]
    public async Task RateLimit_ThatFailsClosed_DeniesItsCalls_AsExplainSays(string server)
    {
        await Mesh.ConfigureAsync("rate-limit", server, """
            "Limits": [
              {"Name": "all", "Limit": 1000, "Window": "1s"},
              {"Name": "put", "Limit": 1000, "Window": "1s", "OnBackendFailure": "closed", "Match": {"PathExact": "/test.Echo/Put"}}]
            """);

        await UntilAsync(Python, server, Denied, "Put");
        await UntilAsync(Python, server, server, "Get");
        Assert.Contains("fails closed", await Mesh.CtlAsync("explain", "web", server, "--method", "POST", "--path", "/test.Echo/Put"));
        Assert.Contains("applies no rate", await Mesh.CtlAsync("explain", "web", server, "--method", "POST", "--path", "/test.Echo/Get"));
    }

    [Fact]
    public async Task ProxyStatus_NodeServerWithoutRbac_ShowsNack()
    {
        await Mesh.AllowAsync("outdated");
        await Mesh.AddServerAsync(Node, "outdated", nodeRbac: false);

        await Eventually.HoldsAsync("the NACK is shown", async () =>
        {
            var status = await Mesh.CtlAsync("proxy", "status");
            var rejected = status.Split('\n').Where(line => line.Contains("NACKED", StringComparison.Ordinal)).ToList();
            return rejected is [var only] && only.Contains("outdated", StringComparison.Ordinal) ? null : status;
        });
        AssertOutcomes(await Mesh.Clients[Python].CallAsync("xds:///outdated"), "UNAVAILABLE");
    }

    private Task SetSourcesAsync(string server, string sources) =>
        Mesh.ConfigureAsync("service-intentions", server, $"\"Sources\": [{sources}]");

    private Task UntilAsync(string client, string server, string outcome, string method = "Get", string header = "") =>
        Mesh.Clients[client].UntilAsync(Mesh.Target(client, server), outcome, method, header);
}
