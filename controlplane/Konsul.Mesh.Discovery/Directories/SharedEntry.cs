using System.Collections.Immutable;
using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Discovery.Remote;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Discovery.Directories;

/// <summary>A service translated for one caller, and valid for every caller that agrees on all that the translation read of it.</summary>
internal sealed class SharedEntry
{
    private readonly (bool, bool, bool, string, string, UpstreamSettings?) _profile;
    private readonly (string Service, UpstreamSettings? Override, ServiceFacts Facts)[] _targets;
    private readonly (VisibilityCheck Check, bool Result)[] _checks;
    private readonly TrackedEntries _chainEntries;
    private readonly ulong _intentionsIndex;
    private readonly AttachedRoute[] _consumerRoutes;
    private readonly OutboundSpec _spec;

    /// <param name="topics">Receives what the result depends on, apart from the caller.</param>
    public SharedEntry(string service, DirectoryCaller caller, ResourceCache cache, RemoteView remote, HashSet<Topic> topics)
    {
        var (view, spec, options) = (caller.View, caller.Spec, caller.Spec.Options);
        var (domain, target) = (TrustDomain.ForCluster(view.Ca!.ClusterId), UpstreamTarget.Of(service, options.Datacenter));
        var chain = OutboundTranslator.ChainOf(view, spec, target, domain, cache);
        var visibility = new ServiceVisibility(view, spec.Service, caller.Access, options, cache) { Checks = [] };

        // A namespace with a consumer route gets an entry of its own.
        _consumerRoutes = [.. cache.Attached(view, options).ConsumerRoutes[service]];
        Array.ForEach(_consumerRoutes, route => visibility.IsForeign(route.Name));
        var isListedAnyway = !visibility.IsForeign(service) && (CaptureScope.IsWhole(QualifiedName.NamespaceOf(service), spec.IsPod)
            || (spec.IsInProcess && visibility.Check(new(VisibilityCheck.Kinds.ReadsService, service))));
        if (isListedAnyway || visibility.MayCall(chain))
        {
            var reached = new ReachableServices(spec.Service, visibility);
            reached.Add(chain, chain.ProtocolWith(cache.Facts(view, service).Protocol));
            var translation = reached.Complete([], topics, view, domain, options, cache, remote);
            var routes = spec.RoutesByHost ? RouteTranslator.Translate(target, chain.Cluster, options.Datacenter, spec.Service) : [];
            Entry = EntryEncoder.Encode(service, chain.Cluster, [.. routes.Select(route => route.Host)], translation.Resources);
            (Remote, Unreadable) = (translation.Remote, [.. translation.Unreadable]);
        }

        (_spec, _profile, _chainEntries, _intentionsIndex) = (spec, caller.Profile, chain.Entries, view.Intentions.Index);
        _targets = [.. chain.Clusters.Select(c => c.PeeredService).Distinct().Select(s => (s, caller.OverrideOf(s), cache.Facts(view, s)))];
        _checks = [.. visibility.Checks.Distinct()];

        topics.Remove(Topic.Intentions);
        topics.UnionWith(_checks.Where(c => c.Check.Kind == VisibilityCheck.Kinds.MayCall).Select(c => Topic.IntentionsFor(c.Check.Name)));
        topics.UnionWith(chain.Entries.Topics.Concat(_targets.SelectMany(t => EndpointsTranslator.Topics(t.Service))));
        if (spec.ListsAbsent)
            topics.UnionWith(AbsentServices.TopicsOf(service));
        if (!view.Catalog.AssignsVirtualAddresses)
            topics.Add(Topic.Services);

        // Callers' settings are compared, not watched. This topic only frees an entry whose settings may be gone.
        if (caller.Profile.Defaults is null && Array.TrueForAll(_targets, t => t.Override is null))
            topics.Remove(Topic.ConfigEntry(ServiceDefaults.KindWord, spec.Service));
    }

    /// <summary>Null if the service is outside of the callers' <see cref="CaptureScope"/>.</summary>
    public DirectoryEntry? Entry { get; }

    /// <inheritdoc cref="OutboundSpec.ListsAbsent"/>
    public bool ListsAbsent => _spec.ListsAbsent;

    public IReadOnlySet<RemoteService> Remote { get; } = ImmutableHashSet<RemoteService>.Empty;

    /// <inheritdoc cref="ProxyTranslation.Unreadable"/>
    public string[] Unreadable { get; } = [];

    public bool HoldsFor(DirectoryCaller caller)
    {
        foreach (var (service, settings, _) in _targets)
        {
            if (settings != caller.OverrideOf(service))
                return false;
        }

        foreach (var (check, result) in _checks)
        {
            if (caller.Visibility.Check(check) != result)
                return false;
        }

        return _profile == caller.Profile;
    }

    /// <summary>Whether no caller sees a difference, as after a write of a check's output. Instances bring nothing into scope.</summary>
    /// <param name="watched">The topics that the constructor returned.</param>
    public bool IsUnchangedIn(StateView view, ResourceCache cache, RemoteView remote, Topic[] watched)
    {
        if (view.Intentions.Index != _intentionsIndex || !_chainEntries.AreUnchangedIn(view.Config)
            || !_consumerRoutes.SequenceEqual(cache.Attached(view, _spec.Options).ConsumerRoutes[_targets[0].Service])
            || !Array.TrueForAll(_targets, t => t.Facts == cache.Facts(view, t.Service)))
            return false;
        if (Entry is null)
            return true;

        var topics = new HashSet<Topic>();
        var again = new SharedEntry(Entry.Service, new DirectoryCaller(view, _spec, RecordedAccess(), cache), cache, remote, topics);
        return again.Entry?.Version == Entry.Version && again._profile == _profile && again._targets.SequenceEqual(_targets)
            && again._checks.SequenceEqual(_checks) && again.Remote.SetEquals(Remote) && again.Unreadable.SequenceEqual(Unreadable)
            && topics.SetEquals(watched);
    }

    /// <summary>Repeats the results of the first caller's token, which belongs to that caller's stream.</summary>
    private ReadAccess RecordedAccess()
    {
        var allowed = _checks.Where(c => c.Result).Select(c => c.Check).ToHashSet();
        return new ReadAccess(
            ns => allowed.Contains(new(VisibilityCheck.Kinds.ReadsNamespace, ns)),
            service => allowed.Contains(new(VisibilityCheck.Kinds.ReadsService, service)),
            instance => allowed.Contains(new(VisibilityCheck.Kinds.ReadsInstance, "", instance)));
    }
}
