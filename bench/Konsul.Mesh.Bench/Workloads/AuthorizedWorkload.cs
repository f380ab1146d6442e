using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Workloads;

/// <summary>GETs that an authorizer allows, by the <see cref="AuthorizerRules"/>.</summary>
internal sealed record AuthorizedWorkload(string Name, int Connections) : Workload(Name)
{
    private readonly Workload _load = WorkloadCatalog.Get(Name, Connections);

    public override async Task VerifyAsync(ProxyPair pair, CancellationToken cancel)
    {
        await _load.VerifyAsync(pair, cancel);
        var forged = ClientTemplate.Curl.Create(0, WorkloadCatalog.Target, 0, "X-User: forged", $"{NginxApp.EchoHeader}: user");
        var (_, user) = await RequestProbe.SendAsync(pair, forged, cancel);
        var (status, _) = await RequestProbe.SendAsync(pair, ClientTemplate.Curl.Create(0, AuthorizerRules.DeniedPath), cancel);
        if (user != AuthorizerRules.User || status != "403")
        {
            throw new BenchException($"the app saw the user '{user}', and a request that the authorizer denies returned {status}");
        }
    }

    public override Task<WorkloadResult> RunAsync(
        ProxyPair pair, TimeSpan duration, string folder, TimeProvider time, CancellationToken cancel) =>
        _load.RunAsync(pair, duration, folder, time, cancel);
}
