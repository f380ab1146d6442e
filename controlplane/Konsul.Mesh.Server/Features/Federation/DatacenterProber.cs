using System.Collections.Concurrent;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Net;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>Probes every server of the other datacenters to exchange addresses and measure reachability and round trip time.</summary>
/// <param name="seeds">The initial addresses to probe.</param>
/// <param name="viaGateways">Whether other datacenters are to dial the mesh gateways instead of the servers.</param>
internal sealed class DatacenterProber(
    ReplicatedState state, DatacenterDirectory directory, DatacenterClient client, IReadOnlyList<HostPort> seeds, bool viaGateways,
    TimeProvider time, ILogger log)
{
    public const string Path = "/v1/internal/federation/greet";
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(2);
    private readonly HashSet<string> _reachable = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, string> _datacenterOfSeed = new(StringComparer.Ordinal);

    /// <summary>
    /// This server's announcement. It omits unreachable datacenters, which servers would otherwise re-announce to each other forever.
    /// </summary>
    public byte[] Write() => DatacenterAnnouncement.Write(
        directory.Own,
        viaGateways ? ServiceExporter.GatewayAddresses(state.View)
            : state.View.Cluster.Servers.Select(s => s.GrpcAddress).Where(a => a.Length > 0),
        directory.Others.Where(d => d.IsReachable));

    /// <param name="from">The datacenter in the sender's certificate; empty if not verified.</param>
    public void Take(string from, ReadOnlySpan<byte> announcement)
    {
        foreach (var (datacenter, servers) in DatacenterAnnouncement.Read(announcement))
            directory.RecordAnnouncement(datacenter, servers, fromItself: datacenter == from);
    }

    public async Task ProbeAllAsync(CancellationToken cancellationToken)
    {
        var known = directory.Others.SelectMany(d => d.Servers.Select(s => (d.Name, Server: s))).ToList();
        var unmet = seeds.Select(s => s.ToString()).Where(s => !known.Exists(k => k.Server == s) && !HasLedToReachable(s))
            .Select(s => (Name: "", Server: s));
        await Task.WhenAll(known.Concat(unmet).Select(t => ProbeAsync(t.Name, t.Server, cancellationToken)));
        foreach (var datacenter in directory.Others)
        {
            if (datacenter.IsReachable && _reachable.Add(datacenter.Name))
                log.LogInformation(
                    "Datacenter {Datacenter} is reachable, RTT {Milliseconds:F0} ms",
                    datacenter.Name, datacenter.RoundTrip.TotalMilliseconds);
            else if (!datacenter.IsReachable && _reachable.Remove(datacenter.Name))
                log.LogWarning("Datacenter {Datacenter} is unreachable; using its last known services", datacenter.Name);
        }
    }

    /// <summary>A seed may be a name for mesh gateways. Its connection would keep one of them from draining.</summary>
    private bool HasLedToReachable(string seed) =>
        _datacenterOfSeed.TryGetValue(seed, out var name) && directory.Find(name) is { IsReachable: true };

    private async Task ProbeAsync(string datacenter, string server, CancellationToken cancellationToken)
    {
        using var deadline = new Deadline(ProbeTimeout, time, cancellationToken);
        var started = time.GetTimestamp();
        try
        {
            using var request =
                new HttpRequestMessage(HttpMethod.Post, $"https://{server}{Path}") { Content = new ByteArrayContent(Write()) };
            using var answer = await client.SendToAsync(datacenter, request, deadline.Token);
            var announcement = await DatacenterClient.ReadAsync(answer, deadline.Token);
            Take(datacenter, announcement);
            if (datacenter.Length == 0)
                _datacenterOfSeed[server] = DatacenterAnnouncement.Read(announcement)[0].Datacenter;
            directory.RecordResponse(datacenter, server, time.GetElapsedTime(started));
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested
            && e is HttpRequestException or ApiException or IOException or InvalidDataException or OperationCanceledException)
        {
            log.LogDebug("Server {Server} of datacenter {Datacenter} is unreachable: {Reason}", server, datacenter, e.Message);
            directory.RecordFailure(datacenter, server);
        }
    }
}
