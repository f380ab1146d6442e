using System.Collections.Immutable;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Wire.Directories;
using Konsul.Mesh.Wire.Footprints;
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
/// <param name="budget">See <see cref="DiscoveryClientOptions.Budget"/>.</param>
public sealed class DiscoverySession(
    ProxyNode node, bool usesDirectory = false, ShardPool? shards = null, ConfigurationBudget? budget = null)
{
    private readonly Dictionary<ResourceType, Counts> _counts = [];
    private readonly ShortfallLog _tooLarge = new();
    private volatile ProxyConfiguration _current = ProxyConfiguration.Empty with { Budget = budget ?? ConfigurationBudget.Unlimited };
    private StagedDirectory? _staged;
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

    /// <inheritdoc cref="DiscoveryState.Shortfall"/>
    public string? Shortfall => Explain([.. _tooLarge.All, .. Current.DirectoryShortfalls]);

    /// <summary>Whether the first snapshot waits. Without a refused route table or rate limit, it would serve calls wrongly.</summary>
    private bool IsStartBlocked => Snapshot.Version == 0 && !_tooLarge.IsEmpty;

    /// <summary>The first requests of a new stream: a subscription of every type, with the versions held.</summary>
    public IReadOnlyList<DeltaRequest> Open()
    {
        (_pending, _streamHasDirectory) = (null, false);
        if (IsStartBlocked)
        {
            // The refused resource may be gone by now. If the server had nothing to send, no response would bring the first snapshot.
            Current = Current with { Resources = ResourceStore.None };
        }

        _tooLarge.Clear();
        Node.MaxResourceBytes = Current.Budget.MaxResourceBytes;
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
                request.Directory = new() { Digests = { (_staged?.Directory ?? Current.Directory)?.Shards.Select(shard => shard.Digest) ?? [] } };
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
    public SessionStep ReceivePart(IReadOnlyList<Resource> resources, IEnumerable<string> removed) => _pending is { } whole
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
        var allowance = new Allowance(Current.Budget, new Footprint(directory?.Bytes ?? 0, 0));
        foreach (var response in exported)
        {
            refusal ??= held.TryApply(response.Type, response.Resources, response.Removed, allowance, out held);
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

    private SessionStep Try(ResourceType type, string nonce, IReadOnlyList<Resource> resources, IEnumerable<string> removed)
    {
        var allowance = new Allowance(Current.Budget, Current.Footprint);
        var refusal = Current.Resources.TryApply(type, resources, removed, allowance, out var held);
        var next = Current with { Resources = held };
        foreach (var name in resources.Select(resource => resource.Name).Concat(removed))
        {
            _tooLarge.Remove(type, name);
        }

        // Of several resources, each may yet fit when it is tried alone.
        if (allowance.Refused is { } shortfall && resources is [var only])
        {
            _tooLarge.Add(type, only.Name, shortfall);
        }

        // A server without a directory sends the listener after the resources that take the directory's place.
        var isListener = type == ResourceType.Listener && resources.Any(r => r.Name == ResourceNames.Inbound);
        if (!next.NeedsDirectory && (isListener || !_streamHasDirectory))
        {
            next = next with { Directory = null };
        }

        return Stage(type, nonce, next) with { Refusal = refusal, IsTooLarge = allowance.Refused is not null };
    }

    /// <summary>The directory advances even if its snapshot is rejected, because later updates build on it.</summary>
    private SessionStep Try(string nonce, DirectoryUpdate page)
    {
        _streamHasDirectory = true;
        _staged = (_staged ?? new StagedDirectory(Current.Directory ?? ServiceDirectory.Empty, 0)).With(page, Current, shards);
        if (page.Complete)
        {
            (Current, _staged) = (Current with { Directory = _staged.Directory }, null);
        }

        return Stage(ResourceType.Directory, nonce, Current);
    }

    private SessionStep Stage(ResourceType type, string nonce, ProxyConfiguration next)
    {
        _pending = new Pending(type, nonce, IsStartBlocked ? next : next.Assemble(Current));
        return new SessionStep(ReferenceEquals(_pending.Next.Snapshot, Snapshot) ? null : _pending.Next.Snapshot, null);
    }

    private string? Explain(List<Shortfall> refused) =>
        refused.Count == 0 ? null : Footprints.Shortfall.Explain(refused, Current.Footprint, Current.Budget);

    private Pending Take()
    {
        var pending = _pending ?? throw new InvalidOperationException("There is no response to acknowledge.");
        _pending = null;
        return pending;
    }

    private sealed record Pending(ResourceType Type, string Nonce, ProxyConfiguration Next);

    private readonly record struct Counts(long Accepted, long Refused, string? LastRefusal);
}
