using Konsul.Mesh.Discovery.Resources;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Discovery.Streams;

/// <summary>
/// The server end of one stream without its I/O. Additions go in the order of <see cref="ResourceKinds.InOrder"/>: a type waits until the
/// types it may reference have been sent. Referenced resources (clusters, endpoints) are removed only when nothing else is pending. Not
/// thread-safe; the stream's loop owns it.
/// </summary>
/// <param name="maxResourceBytes">See <see cref="ProxyNode.MaxResourceBytes"/>.</param>
internal sealed class SubscriberSession(uint maxResourceBytes = 0)
{
    /// <summary>The most body bytes per response; the rest follows after the ACK. Well below gRPC's 4 MiB message limit.</summary>
    private const int MaxResponseBytes = 1 << 20;

    /// <summary>A proxy decodes a response whole, and small resources take many times their size then.</summary>
    private const int MaxResponseResources = 1024;

    private readonly TypeSubscription[] _types = [.. ResourceKinds.InOrder.Select(type => new TypeSubscription(type))];
    private long _nonce;

    public IReadOnlyList<TypeSubscription> Types => _types;

    /// <summary>Handles a request. Returns an error message for a protocol violation, otherwise null.</summary>
    public string? Take(DeltaRequest request, out bool isNack)
    {
        isNack = false;
        if (Array.Find(_types, t => t.Type == request.Type) is not { } type)
        {
            return $"Unknown resource type {(int)request.Type}.";
        }

        if (!type.Subscribe(request))
        {
            return $"A subscription is limited to {TypeSubscription.MaxNames} names of type {ResourceKinds.Label(request.Type)}.";
        }

        isNack = request.Nonce.Length > 0 && type.Acknowledge(request.Nonce, request.Error?.Message) && request.Error is not null;

        return null;
    }

    /// <summary>The responses to send now, in order. Marks them as in flight.</summary>
    public IReadOnlyList<DeltaResponse> Next(ResourceSet wanted)
    {
        var responses = new List<DeltaResponse>();
        var blocked = false;
        foreach (var type in _types.Where(t => !t.IsSettled(wanted)))
        {
            var isNamedByOthers = type.Type is ResourceType.Cluster or ResourceType.Endpoints;
            var missing = type.Missing(wanted).ToList();
            var removed = isNamedByOthers ? [] : type.Surplus(wanted).ToList();
            if (!type.IsWanted || missing.Count + removed.Count == 0)
            {
                continue;
            }

            // Trust, intentions and limits reference no other resources: they never wait for others, and nothing waits for them.
            var waits = blocked && type.Type is ResourceType.RouteTable or ResourceType.Route or ResourceType.Listener;

            // A listener that opened before its route tables arrived would misroute requests.
            var blocks = isNamedByOthers || type.Type is ResourceType.RouteTable;
            if (type.IsWaiting || waits)
            {
                blocked |= blocks;
                continue;
            }

            var page = Page(missing);
            blocked |= blocks && page.Count < missing.Count;
            responses.Add(type.Send(page, removed, ++_nonce));
        }

        if (responses.Count == 0)
        {
            RemoveLast(wanted, responses);
        }

        return responses;
    }

    /// <summary>Whether the proxy has accepted all that it subscribes to. It subscribes type by type, and to the listeners last.</summary>
    public bool IsApplied(ResourceSet wanted) =>
        _types[^1].IsWanted && Array.TrueForAll(_types, type => !type.IsWanted || type.IsApplied(wanted));

    /// <summary>See <see cref="TypeSubscription.HeldVersion"/>.</summary>
    public string? HeldVersion(ResourceType type, string name) => Array.Find(_types, t => t.Type == type)?.HeldVersion(name);

    private void RemoveLast(ResourceSet wanted, List<DeltaResponse> responses)
    {
        if (_types.Any(t => t.IsWaiting))
        {
            return;
        }

        foreach (var type in _types.Where(t => t.IsWanted && !t.IsSettled(wanted)))
        {
            if (type.Surplus(wanted).ToList() is { Count: > 0 } removed)
            {
                responses.Add(type.Send([], removed, ++_nonce));
            }
        }
    }

    private List<Resource> Page(List<EncodedResource> missing)
    {
        var bytes = 0;
        var candidates = missing.Take(MaxResponseResources).Select(r => r.WireFor(maxResourceBytes));
        return [.. candidates.TakeWhile((r, i) => (bytes += r.Body.Length) <= MaxResponseBytes || i == 0)];
    }
}
