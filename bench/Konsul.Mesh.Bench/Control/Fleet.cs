using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Identity;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Proxy.Control;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Bench.Control;

/// <summary>The simulated sidecars of a mesh.</summary>
[SuppressMessage("ApiDesign", "RS0030", Justification = "The benchmarks run on Linux, whose TLS can use a key in memory.")]
internal sealed class Fleet(TimeProvider time) : IAsyncDisposable
{
    private const int StartingAtOnce = 32;
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(90);

    private readonly List<SimulatedSidecar> _sidecars = [];

    public IReadOnlyList<SimulatedSidecar> Sidecars => _sidecars;

    /// <summary>How many streams have ended or failed to open.</summary>
    public long Disconnects => _sidecars.Sum(s => s.State.Disconnects);

    /// <summary>The instances of a service share a token and a certificate, which shortens the set-up.</summary>
    public async Task StartAsync(
        SimulatedMesh mesh, IReadOnlyList<HostPort> servers, TrustBundle roots, TextWriter output, CancellationToken cancel)
    {
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = StartingAtOnce, CancellationToken = cancel };
        var (trust, log) = (new ServerTrust(roots, null, time, NullLogger.Instance), NullLogger.Instance);
        var credentials = new (string Token, SslStreamCertificateContext Certificate)[mesh.Services];
        using (var signer = new ServerPool(servers, trust, mesh.ManagementToken, time, log))
        {
            await Parallel.ForAsync(0, mesh.Services, parallel, async (s, token) =>
                credentials[s] = (await mesh.CreateTokenAsync(s, token), await SignAsync(signer, s, token)));
        }

        // All register before any subscribes, because each registration wakes every stream that holds the service.
        var sidecars = new SimulatedSidecar[mesh.Services * SimulatedMesh.InstancesPerService];
        await EachAsync("register", i =>
        {
            var (service, instance) = Math.DivRem(i, SimulatedMesh.InstancesPerService);
            var options = SimulatedMesh.InstanceOf(service, instance);
            var pool = new ServerPool(servers, trust, credentials[service].Token, time, log)
            {
                Node = options.Id,
                ConfigureTls = tls => UseCheapHandshake(tls, credentials[service].Certificate),
            };
            var sidecar = sidecars[i] = new SimulatedSidecar(options, pool, new SimulatedReports(mesh.EdgesOf(service, instance)), time);
            lock (_sidecars)
                _sidecars.Add(sidecar);
            return sidecar.RegisterAsync();
        });
        await EachAsync("subscribe", i =>
            sidecars[i].SubscribeAsync([.. mesh.CalledBy(i / SimulatedMesh.InstancesPerService).Select(SimulatedMesh.QualifiedNameOf)]));

        Task EachAsync(string step, Func<int, Task> start) => Parallel.ForAsync(0, sidecars.Length, parallel, async (i, token) =>
        {
            if (i % 1000 == 0)
                await output.WriteLineAsync($"{time.GetUtcNow():T} {step} sidecar {i}", token);
            try
            {
                await start(i).WaitAsync(StartTimeout, time, token);
            }
            catch (TimeoutException)
            {
                throw new BenchException(
                    $"sidecar {i} did not {step}; each needs a file descriptor (ulimit -Hn). {sidecars[i].State.LastError}");
            }
        });
    }

    /// <summary>Starts one sidecar of a service with a token of its own, waits for its configuration, and removes both.</summary>
    public async Task VisitAsync(
        SimulatedMesh mesh, int service, IReadOnlyList<HostPort> servers, TrustBundle roots, CancellationToken cancel)
    {
        var (trust, log) = (new ServerTrust(roots, null, time, NullLogger.Instance), NullLogger.Instance);
        var (options, token) = (SimulatedMesh.InstanceOf(service, 0), await mesh.CreateTokenAsync(service, cancel));
        var pool = new ServerPool(servers, trust, token, time, log) { Node = options.Id };
        await using (var sidecar = new SimulatedSidecar(options, pool, new SimulatedReports([]), time))
        {
            await sidecar.RegisterAsync().WaitAsync(StartTimeout, time, cancel);
            await sidecar.SubscribeAsync([SimulatedMesh.QualifiedNameOf(service)]).WaitAsync(StartTimeout, time, cancel);
        }

        var self = await mesh.SendAsync(HttpMethod.Get, $"acl/token/self?token={token}", null, cancel);
        await mesh.SendAsync(HttpMethod.Delete, $"acl/token/{self!["AccessorID"]}", null, cancel);
    }

    /// <summary>The time from the start of a change until the last sidecar has applied a snapshot that passes the test.</summary>
    public async Task<TimeSpan> TimeAsync(Func<Task> change, Func<ProxySnapshot, ProxySnapshot, bool> test, CancellationToken cancel)
    {
        var applied = _sidecars.ConvertAll(s => s.Expect(test));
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

    public async ValueTask DisposeAsync() => await Task.WhenAll(_sidecars.Select(s => s.DisposeAsync().AsTask()));

    /// <summary>The server does a full mutual handshake. The client builds no chain of its own and does not verify the server's.</summary>
    private static void UseCheapHandshake(SslClientAuthenticationOptions tls, SslStreamCertificateContext certificate)
    {
        (tls.ClientCertificateContext, tls.LocalCertificateSelectionCallback) = (certificate, null);
        tls.RemoteCertificateValidationCallback = static (_, server, _, _) => server is not null;
    }

    private async Task<SslStreamCertificateContext> SignAsync(ServerPool servers, int service, CancellationToken cancel)
    {
        using var signed = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var signer = new GatedSigner(servers, Task.CompletedTask, SimulatedSidecar.NodeOf(SimulatedMesh.InstanceOf(service, 0)));
        var identity = new IdentityClient(signer, new IdentityOptions(), time, SystemRandom.Instance, NullLogger<IdentityClient>.Instance);
        var running = identity.RunAsync(signed.Token);
        await identity.WaitAsync(cancel).WaitAsync(StartTimeout, time, cancel);
        await signed.CancelAsync();
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return identity.Current!.Handshake;
    }
}
