using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.NodeAgents;

/// <summary>The relay of a node agent is also that of a sidecar.</summary>
public sealed class AgentErrorCodeTests(SharedServer shared) : IClassFixture<SharedServer>, IDisposable
{
    private const string Relayed = "/v1/mesh/history/unheard-of/api";
    private const string Cacheable = "/v1/health/service/api?dc=absent&cached";

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task ServerRefuses_TheAgentPassesItsCodeOn()
    {
        await using var agent = new TestAgent(shared.Server, "relaying", _folder.File("agent"));
        await agent.ReadyAsync();

        Assert.Equal(ApiErrorCode.UnknownConfigKind, CodeOf(await agent.GetAsync(Relayed)));
        Assert.Equal(ApiErrorCode.DatacenterUnreachable, CodeOf(await agent.GetAsync(Cacheable)));
    }

    [Fact]
    public async Task NoServerResponds_TheAgentSaysSo()
    {
        var closedPort = $"127.0.0.1:{FreePorts.Next()}";
        await using var agent = new TestAgent(shared.Server, "alone", _folder.File("agent"), null, "--server", closedPort);

        await agent.UntilAsync(Relayed, reply => CodeOf(reply) == ApiErrorCode.ServerUnreachable);
        Assert.Equal(ApiErrorCode.ServerUnreachable, CodeOf(await agent.GetAsync(Cacheable)));
    }

    private static string? CodeOf(Reply reply) => reply.Headers.GetValueOrDefault(ApiErrorHeaders.Code);
}
