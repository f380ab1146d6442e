using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Discovery.Streams;

/// <summary>
/// Keeps one proxy's translation current. The frequent changes do not translate it again: an upstream's instances replace only its
/// endpoints, and other proxies' tokens and intentions change nothing.
/// </summary>
internal sealed class TranslationTracker(StreamContext context, string node, string proxyId, EndpointVisibility visibility) : IDisposable
{
    private readonly ServiceChanges.Subscription _services = new(context.Services);

    /// <summary>Fires when the whole translation is stale.</summary>
    private StateWatch? _stale;

    /// <summary>Fires on the frequent changes.</summary>
    private StateWatch? _wake;
    private ReadAccess? _access;
    private (ulong Index, ImmutableArray<Intention> Own) _intentions;

    /// <summary>Completes when <see cref="Update"/> should be called again.</summary>
    public Task Changed { get; private set; } = Task.CompletedTask;

    /// <returns>Null when the proxy is no longer registered.</returns>
    public ProxyTranslation? Update(ProxyTranslation previous)
    {
        var changed = ArmWake(previous);
        var (view, access) = (context.Store.View, visibility.Look());
        var next = _stale is { HasFired: false } && access == _access && !changed.Any(t => t.Kind == TopicKind.Services)
            && HasSameIntentions(previous, view)
                ? ProxyTranslator.Refresh(previous, changed.Select(t => t.Key).Distinct(), view, context.Options, context.Cache, access)
                : null;
        next ??= Translate(previous);
        Changed = Task.WhenAny(_stale!.Fired, _wake!.Fired);
        return next;
    }

    public void Dispose()
    {
        _services.Dispose();
        _stale?.Dispose();
        _wake?.Dispose();
    }

    /// <summary>Watches before it reads the state, and repeats until it has watched what the result depends on.</summary>
    private ProxyTranslation? Translate(ProxyTranslation watched)
    {
        while (true)
        {
            var followed = watched.Topics.ToLookup(t => t.Kind is TopicKind.Service or TopicKind.Connect);
            var members = watched.Namespaces?.DefaultIfEmpty("").Select(ServiceChanges.Members) ?? [];
            _services.Follow([.. followed[true], .. members]);
            _stale?.Dispose();
            _stale = context.Store.Watch(
                followed[false].Where(t => t != Topic.Intentions && (t != Topic.Services || watched.Namespaces is null)));
            ArmWake(watched);

            var view = context.Store.View;
            _access = visibility.Look();
            var usesIntentions = watched.Topics.Contains(Topic.Intentions);
            _intentions = (view.Intentions.Index, usesIntentions ? view.Intentions.ForSource(watched.Service) : []);
            var next = ProxyTranslator.Translate(view, node, proxyId, context.Options, context.Cache, _access, context.Remote.View);
            if (next is null || (next.Topics.SetEquals(watched.Topics) && HasSameNamespaces(next, watched)))
            {
                return next;
            }

            watched = next;
        }
    }

    private HashSet<Topic> ArmWake(ProxyTranslation translation)
    {
        _wake?.Dispose();
        _wake = context.Store.Watch(
            translation.Topics.Contains(Topic.Intentions) ? [.. visibility.Topics, Topic.Intentions] : visibility.Topics);
        return _services.Take(_wake);
    }

    private bool HasSameIntentions(ProxyTranslation translation, StateView view)
    {
        var isSame = view.Intentions.Index == _intentions.Index || !translation.Topics.Contains(Topic.Intentions)
            || view.Intentions.ForSource(translation.Service).SequenceEqual(_intentions.Own);
        _intentions.Index = view.Intentions.Index;
        return isSame;
    }

    private static bool HasSameNamespaces(ProxyTranslation one, ProxyTranslation other) =>
        one.Namespaces is null || other.Namespaces is null
            ? one.Namespaces == other.Namespaces
            : one.Namespaces.SetEquals(other.Namespaces);
}
