using System.Net;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;

namespace Konsul.Mesh.Server.Tests.Features.Security;

public sealed class InitialTokenTests : IDisposable
{
    private const string Other = "7a26e700-0000-4000-8000-0000000000aa";

    private readonly string _directory = TestServer.NewDirectory();

    public void Dispose() => Directory.Delete(Path.GetDirectoryName(_directory)!, recursive: true);

    [Fact]
    public async Task Restart_AfterTheTokenWasDeleted_DoesNotBringItBack_ButANewSecretRecovers()
    {
        await using (var first = await StartAsync(AclServer.Root))
        {
            await DeleteOwnTokenAsync(first, AclServer.Root);
        }

        await using (var restarted = await StartAsync(AclServer.Root))
        {
            Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(restarted, AclServer.Root));
            Assert.Equal(HttpStatusCode.Forbidden, (await restarted.PutAsync("/v1/acl/bootstrap")).Status);
        }

        await using var recovered = await StartAsync(Other);
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(recovered, Other));
    }

    [Fact]
    public async Task Upgrade_AfterTheTokenWasDeletedUnderAnOlderRelease_DoesNotBringItBack()
    {
        await using (var old = await TestServer.StartAsync(directory: _directory, change: s => s with { AclEnabled = true }))
        {
            await old.MustPutAsync("/v1/acl/bootstrap", $$"""{"BootstrapSecret":"{{AclServer.Root}}"}""");
            await DeleteOwnTokenAsync(old, AclServer.Root);
            await ClusterSecurityTests.ProposeAsync(old.Server, StoredSecurity.Store.Delete(""));
        }

        await (await StartAsync(AclServer.Root)).DisposeAsync();
        await using var restarted = await StartAsync(AclServer.Root);

        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(restarted, AclServer.Root));
    }

    [Fact]
    public async Task Restart_AfterRestoringAnotherClustersSnapshot_CreatesItsOwnTokenAgain()
    {
        await using var lost = await StartAsync(AclServer.Root);
        var snapshot = (await lost.SendAsync("GET", "/v1/snapshot", null, ("X-Consul-Token", AclServer.Root))).Body;
        Task<TestServer> StartNewAsync() => TestServer.StartAsync(
            directory: $"{_directory}-new", change: s => s with { ManagementToken = Other, KekFile = $"{_directory}.kek" });
        await using (var rebuilt = await StartNewAsync())
        {
            using var restored = await rebuilt.Client.PutAsync(
                $"/v1/snapshot?token={Other}", new ByteArrayContent(snapshot), TestContext.Current.CancellationToken);
            Assert.Equal(HttpStatusCode.OK, restored.StatusCode);
        }

        await using var restarted = await StartNewAsync();

        Assert.Equal(HttpStatusCode.OK, await StatusAsync(restarted, Other));
        Assert.Equal(HttpStatusCode.OK, await StatusAsync(restarted, AclServer.Root));
    }

    [Fact]
    public async Task Bootstrap_RelayedByANodeAgent_IsRefused()
    {
        await using var server = await TestServer.StartAsync(directory: _directory, change: s => s with { AclEnabled = true });

        var relayed = await server.SendAsync("PUT", "/v1/acl/bootstrap", null, (ApiContext.AgentHeader, "host"));

        Assert.Equal(HttpStatusCode.Forbidden, relayed.Status);
        await server.MustPutAsync("/v1/acl/bootstrap");
    }

    /// <summary>A token cannot delete itself, so a second one does it.</summary>
    private static async Task DeleteOwnTokenAsync(TestServer server, string secret)
    {
        var own = ("X-Consul-Token", secret);
        var accessor = (await server.SendAsync("GET", "/v1/acl/token/self", null, own)).Json.GetProperty("AccessorID").GetString();
        var second = await server.SendAsync("PUT", "/v1/acl/token", """{"Policies":[{"Name":"global-management"}]}""", own);
        var deleted = await server.SendAsync(
            "DELETE", $"/v1/acl/token/{accessor}", null, ("X-Consul-Token", second.Json.GetProperty("SecretID").GetString()!));
        Assert.Equal(HttpStatusCode.OK, deleted.Status);
    }

    private static async Task<HttpStatusCode> StatusAsync(TestServer server, string secret) =>
        (await server.SendAsync("GET", "/v1/acl/tokens", null, ("X-Consul-Token", secret))).Status;

    private Task<TestServer> StartAsync(string secret) =>
        TestServer.StartAsync(directory: _directory, change: s => s with { ManagementToken = secret });
}
