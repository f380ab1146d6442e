using System.Collections.Concurrent;
using System.Security.Cryptography;
using Google.Protobuf;
using Grpc.Core;
using Konsul.Mesh.Api.Features.Workloads;
using Konsul.Mesh.Discovery.Streams;
using Konsul.Mesh.Server.Features.Fleet;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.Wire.Streaming;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Liveness;

/// <summary>Tracks this server's discovery streams, and reports them and its heartbeats to the leader. Thread-safe.</summary>
internal sealed class LocalPresence(
    Func<CatalogView> catalog, PresenceSet presence, FleetPace pace, StreamAdmission admission, StreamBalancer balancer, TimeProvider time)
    : IStreamGate
{
    private readonly ulong _run = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1;

    /// <summary>
    /// A closed stream counts until its sidecar has a liveness check. A sidecar that died between two polls would otherwise never get one.
    /// </summary>
    private readonly ConcurrentDictionary<ProxyKey, long> _unchecked = new();

    /// <summary>While it is true, new streams are refused: they would take a proxy back to an older configuration.</summary>
    public Func<bool> IsStale { get; init; } = static () => false;

    public void Enter(string node, string proxyId, bool honorsPushback)
    {
        if (IsStale())
            throw new RpcException(new Status(StatusCode.Unavailable, $"Try another server: {StalenessMonitor.Reason}."));

        // The stream of an unknown proxy only waits for its registration.
        var key = new ProxyKey(node, proxyId);
        if (catalog().Instance(node, proxyId) is not null && admission.Admit(key, honorsPushback) is { } delay)
        {
            presence.Renew(key, delay);
            throw RetryPushback.Refusal("Too many proxies are connecting to this server.", delay);
        }

        presence.Hold(key);
        balancer.Add(1);
    }

    public void Leave(string node, string proxyId)
    {
        var key = new ProxyKey(node, proxyId);
        balancer.Add(-1);
        presence.Renew(key, catalog().Instance(node, proxyId) is null ? TimeSpan.Zero : pace.ReconnectSpread);
        if (SidecarLiveness.Unchecked(catalog(), key) is null || !_unchecked.TryAdd(key, time.GetTimestamp()))
            presence.Release(key);
    }

    public byte[] OnCall(ReadOnlyMemory<byte> body) => Read(PresenceRequest.Parser.ParseFrom(body.Span)).ToByteArray();

    public PresenceUpdate Read(PresenceRequest request)
    {
        foreach (var closed in _unchecked)
        {
            if ((time.GetElapsedTime(closed.Value) > SidecarLiveness.UnseenFor || SidecarLiveness.Unchecked(catalog(), closed.Key) is null)
                && _unchecked.TryRemove(closed))
                presence.Release(closed.Key);
        }

        balancer.FairShare = request.FairShare;
        var (version, isFull, keys) = presence.Read(request.Versions.TryGetValue(_run, out var held) ? held : null);
        return new PresenceUpdate
        {
            Run = _run,
            Version = version,
            Full = isFull,
            Added = { keys[true].Select(ToWire) },
            Removed = { keys[false].Select(ToWire) },
            Streams = (uint)balancer.Streams,
        };
    }

    private static PresenceKey ToWire(ProxyKey key) => new() { Node = key.Node, Id = key.Id };
}
