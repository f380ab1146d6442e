using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Identity;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Bench.Control;

/// <summary>The simulated sidecars of a mesh.</summary>
internal sealed class Fleet(TimeProvider time) : IAsyncDisposable
{
    private const int StartingAtOnce = 32;
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(90);

    private readonly CancellationTokenSource _stop = new();
    private readonly List<SimulatedSidecar> _sidecars = [];

    public IReadOnlyList<SimulatedSidecar> Sidecars => _sidecars;

    /// <summary>How many streams have ended or failed to open.</summary>
    public long Disconnects => _sidecars.Sum(s => s.State.Disconnects);

    /// <summary>Starts the sidecars that the mesh has gained, in steps that put off heartbeats and pushes until the end.</summary>
    public async Task GrowAsync(SimulatedMesh mesh, IReadOnlyList<HostPort> servers, TrustBundle roots, CancellationToken cancel)
    {
        const int PerService = SimulatedMesh.InstancesPerService;
        var (first, identities) = (_sidecars.Count, new IdentityClient[mesh.Services]);
        foreach (var (service, token) in await Task.WhenAll(Enumerable.Range(0, mesh.Services).Skip(first / PerService)
            .Select(async s => (s, await mesh.CreateTokenAsync(s, cancel)))))
        {
            _sidecars.AddRange(mesh.InstancesOf(service).Select(instance => new SimulatedSidecar(instance, servers, roots, token, time)));
        }

        await EachAsync("get a certificate", async i =>
        {
            if (i % PerService == 0)
                identities[i / PerService] = await _sidecars[i].RequestIdentityAsync(_stop.Token);
        });
        await EachAsync("connect", i => _sidecars[i].ConnectAsync(identities[i / PerService], _stop.Token));
        await EachAsync("register", i => _sidecars[i].RegisterAsync(_stop.Token));
        await EachAsync("get its configuration", i => _sidecars[i].SubscribeAsync(_stop.Token));

        Task EachAsync(string step, Func<int, Task> start) => Parallel.ForAsync(
            first, _sidecars.Count, new ParallelOptions { MaxDegreeOfParallelism = StartingAtOnce, CancellationToken = cancel },
            async (i, token) =>
            {
                try
                {
                    await start(i).WaitAsync(StartTimeout, time, token);
                }
                catch (TimeoutException)
                {
                    throw new BenchException($"sidecar {i} did not {step}. {_sidecars[i].State.LastError}");
                }
            });
    }

    /// <summary>The time from the start of a change until the last sidecar has applied a snapshot that passes the test.</summary>
    public async Task<TimeSpan> TimeAsync(
        Func<Task> change, Func<ProxySnapshot, ProxySnapshot, bool> test, CancellationToken cancel, Range? concerned = null)
    {
        var applied = _sidecars[concerned ?? ..].ConvertAll(s => s.Expect(test));
        var started = time.GetTimestamp();
        await change();
        try
        {
            return time.GetElapsedTime(started, (await Task.WhenAll(applied).WaitAsync(ChangeTimeout, time, cancel)).Max());
        }
        catch (TimeoutException)
        {
            var errors = _sidecars.Where(s => !s.State.Connected).CountBy(s => s.State.LastError).OrderByDescending(e => e.Value).Take(3);
            throw new BenchException(
                $"{applied.Count(a => !a.IsCompleted)} of {applied.Count} sidecars missed a change for {ChangeTimeout.TotalSeconds} s; "
                + $"{Disconnects} streams have ended; disconnected now: {string.Join(", ", errors)}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_sidecars.Select(s => s.Stopped)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _sidecars.ForEach(s => s.Dispose());
        _stop.Dispose();
    }
}
