using Konsul.Mesh.Kubernetes.Runtime;
using Konsul.Mesh.Kubernetes.Tests.Resources;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Controller;

/// <summary>konsul-controller against a server, with resources whose changes are valid only together.</summary>
public sealed class DependentResourceTests(TwoDatacenters shared) : IClassFixture<TwoDatacenters>
{
    private readonly string _ns = $"ns{Guid.NewGuid():N}";

    [Theory]
    [InlineData(false, "api")]
    [InlineData(false, "web")]
    [InlineData(true, "api")]
    public async Task Apply_SubsetRenamedInResolverAndSplitter_Converges(bool isInSecondary, string caller)
    {
        var address = (isInSecondary ? shared.Secondary : shared.Primary).Client.BaseAddress!;
        using var client = new ServerClient(new SocketsHttpHandler { UseProxy = false }, address, () => null, TimeProvider.System);
        var mesh = new ResourceHarness(cluster: _ns[..20], client: client);
        foreach (var service in new[] { "api", "web" })
            mesh.Apply("ServiceDefaults", service, "{protocol: http}", _ns);

        // An invalid resource in the namespace does not hold back the entries of one service.
        if (caller == "api")
            mesh.Apply("ServiceSplitter", "web", "{splits: [{weight: 100, serviceSubset: absent}]}", _ns);

        // The datacenters' indexes must not agree by chance.
        await Task.WhenAll(Enumerable.Range(0, 20).Select(i => shared.Primary.MustPutAsync($"/v1/kv/{_ns}/{i}")));
        foreach (var subset in new[] { "blue", "green" })
        {
            var resolver = mesh.Apply("ServiceResolver", "api", $"{{subsets: {{{subset}: {{onlyPassing: true}}}}}}", _ns);
            await mesh.SettleAsync();
            var split = $"{{weight: 100, service: api, serviceSubset: {subset}}}";
            var splitter = mesh.Apply("ServiceSplitter", caller, $"{{splits: [{split}]}}", _ns);

            await Eventually.HoldsAsync($"{subset} is in force", async () =>
            {
                mesh.Time.Advance(TimeSpan.FromSeconds(30));
                await mesh.SettleAsync();
                var stored = shared.Primary.Server.State.Config.Splitter($"{_ns}/{caller}")?.Splits[0].ServiceSubset;
                var statuses = $"{resolver.Status} {splitter.Status}";
                return stored == subset && !statuses.Contains("Refused", StringComparison.Ordinal) ? null : statuses;
            });
        }
    }
}
