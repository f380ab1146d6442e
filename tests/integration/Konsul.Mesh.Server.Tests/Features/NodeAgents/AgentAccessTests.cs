using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Proxy.Control;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Server.Tests.Features.NodeAgents;

/// <summary>Whom a node agent trusts, whom it serves, and for what it lends its default token.</summary>
public sealed class AgentAccessTests(SharedServer open, AclServer closed)
    : IClassFixture<SharedServer>, IClassFixture<AclServer>, IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("basic", HttpStatusCode.Forbidden)]
    [InlineData("all", HttpStatusCode.OK)]
    public async Task DefaultToken_ForKeysAndTokens_IsLentOnlyOnRequest(string lending, HttpStatusCode expected)
    {
        string[] options = ["--token", AclServer.Root, "--default-token", AclServer.Root];
        await using var agent = new TestAgent(
            closed.Server, lending, _folder.Path, null, lending == "basic" ? options : [.. options, "--lend-token", lending]);
        await agent.ReadyAsync();

        Assert.Equal(HttpStatusCode.OK, (await agent.PutAsync("/v1/kv/color", "green")).Status);
        Assert.Equal("green", (await agent.GetAsync("/v1/kv/color?raw")).Text);
        Assert.Equal(HttpStatusCode.OK, (await agent.PutAsync("/v1/agent/service/register", """{"Name":"web"}""")).Status);
        foreach (var target in (string[])["/v1/agent/connect/ca/leaf/web", "/v1/acl/tokens", "/v1/kv/color?resolve", "/v1/snapshot"])
        {
            Assert.Equal((target, expected), (target, (await agent.GetAsync(target)).Status));
        }

        var self = await agent.GetAsync("/v1/acl/token/self");
        Assert.Equal(expected == HttpStatusCode.OK, self.Text.Contains(AclServer.Root, StringComparison.Ordinal));
        Assert.Equal(expected, (await agent.PutAsync("/v1/agent/token/default", """{"Token":""}""")).Status);
    }

    [Theory]
    [InlineData(false, false, HttpStatusCode.Forbidden)]
    [InlineData(false, true, HttpStatusCode.OK)]
    [InlineData(true, false, HttpStatusCode.OK)]
    public async Task RemoteCaller_WithoutAcls_IsServedOnlyOnRequest(bool hasAcls, bool isInsecure, HttpStatusCode expected)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Needs a second loopback address.");
        string[] options = hasAcls ? ["--token", AclServer.Root] : [$"--insecure-no-acl={isInsecure}"];
        await using var agent = new TestAgent(hasAcls ? closed.Server : open.Server, $"remote-{isInsecure}", _folder.Path, null, options);
        await agent.ReadyAsync();
        using var remote = new HttpClient(new SocketsHttpHandler { UseProxy = false, ConnectCallback = ConnectAsRemoteAsync });

        using var catalog = await remote.GetAsync($"http://{agent.Address}/v1/catalog/services");
        using var probe = await remote.GetAsync($"http://{agent.Address}/health/ready");

        Assert.Equal((expected, HttpStatusCode.OK), (catalog.StatusCode, probe.StatusCode));
    }

    [Fact]
    public async Task Start_RemoteServerWithoutRoots_Exits()
    {
        await using var agent = new TestAgent(
            open.Server, "unverified", _folder.Path, null, "--server", $"servers.localhost:{open.Server.Server.GrpcPort}");

        var ended = await Assert.ThrowsAsync<ProgramEndedException>(agent.ReadyAsync);

        Assert.Matches("(?s)exited with 64.*--ca-cert", ended.Message);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Sidecar_ThroughTheAgentsPort_TrustsOnlyTheAgentsMesh(bool isSameMesh)
    {
        using var otherMesh = new CertFactory();
        var ownRoot = (await open.Server.GetAsync("/v1/connect/ca/roots")).Json.GetProperty("Roots")[0].GetProperty("RootCert").GetString();
        await File.WriteAllTextAsync(_folder.File("ca.pem"), isSameMesh ? ownRoot : otherMesh.Root.ExportCertificatePem());
        var forward = new HostPort("127.0.0.1", FreePorts.Next());
        await using var agent = new TestAgent(
            open.Server, "forwarding", _folder.File("agent"), null, "--ca-cert", _folder.File("ca.pem"), "--grpc-addr", $"{forward}");
        var trust = new ServerTrust(null, null, TimeProvider.System, NullLogger.Instance);
        using var sidecar = new ServerPool([forward], trust, "token", TimeProvider.System, NullLogger.Instance);
        await agent.UntilAsync("/health/live", reply => reply.Status == HttpStatusCode.OK);

        var refusal = await sidecar.EnsureTrustAsync(TestContext.Current.CancellationToken);

        Assert.True(isSameMesh == (trust.Pinned is not null), refusal);
        Assert.True(isSameMesh || refusal!.Contains("trust domain", StringComparison.Ordinal), refusal);
    }

    private static async ValueTask<Stream> ConnectAsRemoteAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(LocalCallers.ForwardedSource, 0));
        await socket.ConnectAsync(IPAddress.Loopback, context.DnsEndPoint.Port, cancellation);
        return new NetworkStream(socket, ownsSocket: true);
    }
}
