using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Diagnostics;

/// <summary>Cloned VMs have one host name, which becomes the name of each server.</summary>
public sealed class ServerNameTests
{
    [Fact]
    public async Task Check_ServersShareAName_NamesThem_AndHearsFromEach_UntilOneIsRenamed()
    {
        await using var cluster = new ThreeServers();
        await Task.WhenAll(
            cluster.StartAsync(0, settings => settings with { NodeName = "clone" }),
            cluster.StartAsync(1, settings => settings with { NodeName = "clone" }),
            cluster.StartAsync(2));
        string[] addresses = [cluster.AddressOf(0), cluster.AddressOf(1)];
        var both = string.Join(", ", addresses.Order(StringComparer.Ordinal));

        // Only the server that got this TLS handshake on its plaintext port knows of it.
        var plaintextPort = new UriBuilder(cluster[1].Client.BaseAddress!) { Scheme = "https" }.Uri;
        await Assert.ThrowsAsync<HttpRequestException>(() => cluster[1].Client.GetAsync(plaintextPort));

        await ChecksAsync("proxy-connections", "error HTTP port");
        await ChecksAsync("quorum", $"warning clone: The servers at {both} have the same name");

        await cluster.StopAsync(1);
        await cluster.StartAsync(1);
        await ChecksAsync("quorum", "ok");

        Task ChecksAsync(string id, string start) => Eventually.HoldsAsync($"{id} says: {start}", async () =>
        {
            var text = CheckText.Of((await cluster[0].UntilAsync("/v1/mesh/check", _ => true)).Json, id);
            return text.StartsWith(start, StringComparison.Ordinal) ? null : text;
        });
    }
}
