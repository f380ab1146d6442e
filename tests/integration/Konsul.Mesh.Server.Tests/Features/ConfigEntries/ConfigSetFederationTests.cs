using System.Net;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Server.Tests.Features.Federation;
using Konsul.Mesh.Server.Tests.Functional;
using static Konsul.Mesh.Server.Tests.Features.ConfigEntries.SubsetRelease;

namespace Konsul.Mesh.Server.Tests.Features.ConfigEntries;

public sealed class ConfigSetFederationTests
{
    [Fact]
    public async Task Apply_ThroughASecondary_IsReplicatedAsOneWrite()
    {
        await using var dc = await Datacenters.StartAsync(2);
        await dc[1].MustPutAsync("/v1/config", """{"Kind":"proxy-defaults","Name":"global","Config":{"protocol":"http"}}""");
        foreach (var subset in new[] { "blue", "green" })
        {
            Assert.Equal(HttpStatusCode.OK, (await ApplyAsync(dc[2], subset)).Status);
            await UntilReplicatedAsync(subset);
        }

        Assert.Equal(HttpStatusCode.OK, (await dc[2].SendAsync("POST", "/v1/mesh/release/rollback?name=green")).Status);
        await UntilReplicatedAsync("blue");
        var replica = dc[2].Server.State.Config;
        Assert.Equal(replica.Resolver("api")!.ModifyIndex, replica.Splitter("api")!.ModifyIndex);

        Task UntilReplicatedAsync(string subset) =>
            dc[2].UntilAsync("/v1/config/service-splitter/api", reply => reply.Text.Contains(subset, StringComparison.Ordinal));
    }

    private static Task<Reply> ApplyAsync(TestServer server, string subset, string service = "api") =>
        server.SendAsync("POST", $"/v1/mesh/apply?revision-name={subset}", $"{{{Entries(subset, service)}}}".Replace('\'', '"'));
}
