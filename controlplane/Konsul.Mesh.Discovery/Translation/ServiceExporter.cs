using System.Collections.Immutable;
using Google.Protobuf;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.Wire.Mapping;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Describes this datacenter's services to other datacenters: their endpoints and the local mesh gateways.</summary>
public static class ServiceExporter
{
    /// <summary>The topics that the response depends on.</summary>
    public static IReadOnlyList<Topic> Topics(RemoteService requested) =>
        requested.Service.Length == 0 ? [Topic.Services, Topic.Checks] : [.. EndpointsTranslator.Topics(requested.Service)];

    /// <summary>When it may last have changed, at least 1.</summary>
    public static ulong Index(StateView view, RemoteService requested) =>
        Math.Max(
            requested.Service.Length == 0 ? MeshGateways.CacheVersion(view) : EndpointsTranslator.CacheVersion(view, requested.Service), 1);

    public static byte[] Encode(StateView view, RemoteService requested) => EndpointsMapping.ToWire(requested.Service.Length == 0
        ? MeshGateways.Of(view, useWanAddress: true)
        : EndpointsTranslator.ForDatacenters(EndpointsTranslator.Translate(view, requested.Service, requested.Subset))
            .Select(e => e with { Pod = null }))
        .ToByteArray();

    /// <summary>HOST:PORT of the healthy mesh gateways, as other datacenters reach them.</summary>
    public static IEnumerable<string> GatewayAddresses(StateView view) =>
        MeshGateways.Of(view, useWanAddress: true).Select(g => g.Authority()).Distinct();

    /// <summary>Decodes another datacenter's response.</summary>
    /// <exception cref="InvalidDataException">The response is malformed.</exception>
    public static ImmutableArray<Endpoint> Decode(RemoteService requested, ReadOnlySpan<byte> response) =>
        EndpointsMapping.TryRead(requested.Service, ByteString.CopyFrom(response), out var endpoints) is { } wrong
            ? throw new InvalidDataException(wrong)
            : endpoints!.Endpoints;
}
