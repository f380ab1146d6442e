using System.Globalization;
using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Workloads;

/// <summary>GETs of which a tenth each are retried, denied and rate limited by the <see cref="IncidentRules"/>.</summary>
internal sealed record IncidentWorkload(string Name) : Workload(Name)
{
    /// <summary>With fewer, the requests that wait for their backoff exceed the retry budget, which HAProxy does not have.</summary>
    private const int Connections = 512;

    private readonly Http1Workload _load = new(Name, Connections, () => Enumerable.Range(0, 20).Select(Create));

    public override async Task VerifyAsync(ProxyPair pair, CancellationToken cancel)
    {
        await RequestProbe.RunAsync(pair, Create(0), cancel);

        // Exhausts the limit.
        await RequestProbe.SendAsync(pair, ClientTemplate.Curl.Create(0, IncidentRules.LimitedPath), cancel);
        await ExpectAsync(WorkloadCatalog.Target, "200", attempts: 1);
        await ExpectAsync(Body.Error.Path, "500", attempts: 2);
        await ExpectAsync(IncidentRules.DeniedPath, "403", attempts: 0);
        await ExpectAsync(IncidentRules.LimitedPath, "429", attempts: 0);

        async Task ExpectAsync(string target, string status, int attempts)
        {
            var before = await AppRequestsAsync();
            var response = await RequestProbe.SendAsync(pair, ClientTemplate.Curl.Create(0, target), cancel);
            var seen = await AppRequestsAsync() - before - 1;
            if (response.Status != status || seen != attempts)
            {
                throw new BenchException($"{target} returned {response.Status} after {seen} attempts, expected {status} after {attempts}");
            }
        }

        async Task<long> AppRequestsAsync()
        {
            var page = await Pairs.Http.Client.GetStringAsync(pair.Address(NginxApp.StatusPath), cancel);
            return long.Parse(page.Split('\n')[2].Trim().Split(' ')[^1], CultureInfo.InvariantCulture);
        }
    }

    public override Task<WorkloadResult> RunAsync(
        ProxyPair pair, TimeSpan duration, string folder, TimeProvider time, CancellationToken cancel) =>
        _load.RunAsync(pair, duration, folder, time, cancel);

    private static RawRequest Create(int i) => ClientTemplate.Curl.Create(i, (i % 10) switch
    {
        2 => Body.Error.Path,
        5 => IncidentRules.DeniedPath,
        8 => IncidentRules.LimitedPath,
        _ => WorkloadCatalog.Target,
    });
}
