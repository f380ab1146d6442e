using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Discovery.Streams;

/// <summary>
/// What one proxy has asked for and has been sent: its resources and, if it supports them, the directory and revision names. It decides
/// their order: a page of the directory precedes the resources, and names follow once both are accepted. The stream's loop owns it.
/// </summary>
internal sealed class StreamSubscriptions : IDisposable
{
    private readonly StreamContext _context;
    private readonly DirectorySubscription? _directory;
    private readonly RevisionSubscription? _revisions;

    public StreamSubscriptions(StreamContext context, EndpointVisibility visibility, DeltaRequest first)
    {
        _context = context;
        Resources = new SubscriberSession(first.Node.MaxResourceBytes);
        _directory = first.Directory is { } held ? new DirectorySubscription(context, held.Digests, first.Node.MaxResourceBytes) : null;
        _revisions = first.Revisions is { } shown ? new RevisionSubscription(context, visibility, _directory, shown.Names) : null;
    }

    public SubscriberSession Resources { get; }

    public bool HasDirectory => _directory is not null;

    public bool HasRevisions => _revisions is not null;

    /// <summary>Those besides the resources, the more urgent one first.</summary>
    public IEnumerable<ISubscription> Optional => new ISubscription?[] { _directory, _revisions }.OfType<ISubscription>();

    /// <summary>From any thread.</summary>
    public (ConnectedProxyType? Type, IEnumerable<string> Unreadable, IEnumerable<string> Loaded) DescribeDirectory() =>
        _directory is null ? (null, [], []) : (_directory.Describe(), _directory.Unreadable, _directory.Loaded);

    /// <returns>How the request violates the protocol; null if it does not.</returns>
    public string? Take(DeltaRequest request, out bool isNack) => request.Type == ResourceType.Directory && _directory is not null
        ? _directory.Take(request, out isNack)
        : Resources.Take(request, out isNack);

    /// <param name="translate">Brings the tracker up to date, and gives its translation.</param>
    public IReadOnlyList<DeltaResponse> Update(TranslationTracker tracker, Func<ProxyTranslation> translate)
    {
        var index = _revisions is null ? null : _context.Revisions.Get();
        var translation = translate();
        var page = _directory?.Next(translation, tracker.Access);
        _revisions?.Update(index!, translation);
        return page is null ? NextResources(translation) : [page, .. NextResources(translation)];
    }

    public IReadOnlyList<DeltaResponse> NextResources(ProxyTranslation translation) =>
        _directory is { IsWarming: true } ? [] : Resources.Next(translation.Resources);

    /// <returns>Null unless the proxy lacks revision names, and has accepted what they stand for.</returns>
    public DeltaResponse? NextRevisions(ProxyTranslation translation) =>
        _revisions is { HasNews: true } && _directory?.IsApplied != false && Resources.IsApplied(translation.Resources)
            ? _revisions.Send()
            : null;

    /// <param name="last">Is kept if it exists, so that a probe of an idle proxy allocates nothing.</param>
    /// <returns>Null unless the proxy has accepted everything.</returns>
    public SyncPoint? SyncPointOf(TranslationTracker tracker, ProxyTranslation translation, SyncPoint? last)
    {
        var isDirectoryApplied = _directory is null or { IsApplied: true, Pending: null or PushPriority.Background };
        var isApplied = isDirectoryApplied && tracker.IsCurrent && Resources.IsApplied(translation.Resources);
        return isApplied ? last ?? new(tracker.Watches, _directory?.WatchForUrgentChange()) : null;
    }

    public void Dispose()
    {
        _revisions?.Dispose();
        _directory?.Dispose();
    }
}
