using System.Collections.Immutable;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.Directories;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>
/// The client end of the discovery protocol without its I/O. One response at a time: <see cref="Receive"/>, then exactly one of
/// <see cref="Accept"/> and <see cref="Refuse"/>, whose request goes back. Outlives streams, so that a new one resumes by versions.
/// Not thread-safe; its one caller owns it.
/// </summary>
/// <param name="usesDirectory">See <see cref="DiscoveryClientOptions.UsesDirectory"/>.</param>
/// <param name="shards">See <see cref="DiscoveryClientOptions.Shards"/>.</param>
public sealed class DiscoverySession(ProxyNode node, bool usesDirectory = false, ShardPool? shards = null)
{
    private readonly Dictionary<ResourceType, Counts> _counts = [];
    private volatile ProxyConfiguration _current = ProxyConfiguration.Empty;

    /// <summary>The pages received so far of a directory update.</summary>
    private ServiceDirectory? _staged;
    private bool _streamHasDirectory;
    private Pending? _pending;

    /// <summary>The last accepted snapshot; initially <see cref="ProxySnapshot.Empty"/>.</summary>
    public ProxySnapshot Snapshot => _current.Snapshot;

    /// <summary>The accepted configuration. Any thread may read it.</summary>
    public ProxyConfiguration Current
    {
        get => _current;
        internal set => _current = value;
    }

    /// <summary>The proxy's identity. Its node may be filled in between streams.</summary>
    public ProxyNode Node { get; } = node;

    /// <summary>The intentions in force as they were written; null before the first snapshot.</summary>
    public IntentionsResource? Intentions =>
        Current.Resources.TryModel<IntentionsResource>(ResourceType.Intentions, Snapshot.Service, out var intentions) ? intentions : null;

    /// <summary>The first requests of a new stream: a subscription of every type, with the versions held.</summary>
    public IReadOnlyList<DeltaRequest> Open()
    {
        (_pending, _streamHasDirectory) = (null, false);
        return [.. ResourceKinds.InOrder.Select(type =>
        {
            var request = new DeltaRequest { Node = Node, Type = type };
            request.Subscribe.Add(ResourceNames.Everything);
            foreach (var held in Current.Resources.Of(type).Values)
            {
                request.InitialVersions[held.Name] = held.Version;
            }

            if (type == ResourceKinds.InOrder[0])
            {
                request.Revisions = new() { Names = { Current.Revisions } };
            }

            if (usesDirectory && type == ResourceKinds.InOrder[0])
            {
                request.Directory = new() { Digests = { (_staged ?? Current.Directory)?.Shards.Select(shard => shard.Digest) ?? [] } };
            }

            return request;
        })];
    }

    /// <exception cref="InvalidDataException">A directory update does not fit. A new stream resynchronizes it.</exception>
    public SessionStep Receive(DeltaResponse response) =>
        _pending is not null ? throw new InvalidOperationException("The previous response has not been acknowledged.")
        : usesDirectory && response is { Type: ResourceType.Directory, Directory: { } page } ? Try(response.Nonce, page)
        : Try(response.Type, response.Nonce, response.Resources, response.Removed);

    /// <summary>Stages part of a response that cannot be applied whole. Call <see cref="Keep"/>, or the next part discards it.</summary>
    public SessionStep ReceivePart(IEnumerable<Resource> resources, IEnumerable<string> removed) => _pending is { } whole
        ? Try(whole.Type, whole.Nonce, resources, removed)
        : throw new InvalidOperationException("There is no response to acknowledge.");

    /// <summary>Commits the staged part. The response must still be NACKed.</summary>
    public void Keep() => Current = _pending!.Next;

    /// <summary>Commits the response and returns the ACK.</summary>
    public DeltaRequest Accept()
    {
        var pending = Take();
        Current = pending.Next;
        var counts = _counts.GetValueOrDefault(pending.Type);
        _counts[pending.Type] = counts with { Accepted = counts.Accepted + 1, LastRefusal = null };
        return new DeltaRequest { Type = pending.Type, Nonce = pending.Nonce };
    }

    /// <summary>Discards the response, except for kept parts, and returns the NACK.</summary>
    public DeltaRequest Refuse(string reason)
    {
        var pending = Take();
        var counts = _counts.GetValueOrDefault(pending.Type);
        _counts[pending.Type] = counts with { Refused = counts.Refused + 1, LastRefusal = reason };
        return new DeltaRequest { Type = pending.Type, Nonce = pending.Nonce, Error = new ErrorDetail { Message = reason } };
    }

    public ImmutableArray<ResourceTypeState> Describe()
    {
        var (resources, directory) = (Current.Resources, Current.Directory);
        var types = ResourceKinds.InOrder
            .Select(t => Of(t, () => resources.Of(t).Select(r => KeyValuePair.Create(r.Key, r.Value.Version))));
        return [.. directory is null ? types : types.Append(Of(ResourceType.Directory, () => directory.Versions))];

        ResourceTypeState Of(ResourceType type, Func<IEnumerable<KeyValuePair<string, string>>> versions)
        {
            var counts = _counts.GetValueOrDefault(type);
            return new(type, versions) { Accepted = counts.Accepted, Refused = counts.Refused, LastRefusal = counts.LastRefusal };
        }
    }

    /// <summary>
    /// Loads cached resources before the first stream. Apply and accept the snapshot as for a response; rejecting it changes nothing.
    /// </summary>
    public SessionStep Restore(IEnumerable<DeltaResponse> exported, ServiceDirectory? directory = null)
    {
        var held = Current.Resources;
        string? refusal = null;
        foreach (var response in exported)
        {
            refusal ??= held.TryApply(response.Type, response.Resources, response.Removed, out held);
        }

        var next = Current with { Resources = held };
        refusal ??= next.NeedsDirectory && directory is null ? "The cached service directory is missing or corrupt." : null;
        next = (next with { Directory = next.NeedsDirectory ? directory : null }).Assemble(Current);
        refusal ??= ReferenceEquals(next.Snapshot, Snapshot) ? "The cached resources do not form a complete configuration." : null;
        if (refusal is not null)
        {
            return new SessionStep(null, refusal);
        }

        _pending = new Pending(ResourceType.Unspecified, "", next);
        return new SessionStep(next.Snapshot, null);
    }

    private SessionStep Try(ResourceType type, string nonce, IEnumerable<Resource> resources, IEnumerable<string> removed)
    {
        var refusal = Current.Resources.TryApply(type, resources, removed, out var held);
        var next = Current with { Resources = held };

        // A server without a directory sends the listener after the resources that take the directory's place.
        var isListener = type == ResourceType.Listener && resources.Any(r => r.Name == ResourceNames.Inbound);
        if (!next.NeedsDirectory && (isListener || !_streamHasDirectory))
        {
            next = next with { Directory = null };
        }

        return Stage(type, nonce, next) with { Refusal = refusal };
    }

    /// <summary>The directory advances even if its snapshot is rejected, because later updates build on it.</summary>
    private SessionStep Try(string nonce, DirectoryUpdate page)
    {
        _streamHasDirectory = true;
        var committed = Current.Directory ?? ServiceDirectory.Empty;
        _staged = DirectoryDelta.Apply(page, _staged ?? committed, committed, shards);
        if (page.Complete)
        {
            (Current, _staged) = (Current with { Directory = _staged }, null);
        }

        return Stage(ResourceType.Directory, nonce, Current);
    }

    private SessionStep Stage(ResourceType type, string nonce, ProxyConfiguration next)
    {
        _pending = new Pending(type, nonce, next.Assemble(Current));
        return new SessionStep(ReferenceEquals(_pending.Next.Snapshot, Snapshot) ? null : _pending.Next.Snapshot, null);
    }

    private Pending Take()
    {
        var pending = _pending ?? throw new InvalidOperationException("There is no response to acknowledge.");
        _pending = null;
        return pending;
    }

    private sealed record Pending(ResourceType Type, string Nonce, ProxyConfiguration Next);

    private readonly record struct Counts(long Accepted, long Refused, string? LastRefusal);
}
