using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.History;
using Konsul.Mesh.State.Queries;

namespace Konsul.Mesh.Discovery.Revisions;

/// <summary>
/// The named revisions that are their entry's latest, by the topics that their writes notified. A translation lists the topics that it
/// depends on, so the two together tell which revisions a proxy's configuration is made from. Immutable.
/// </summary>
internal sealed class RevisionIndex
{
    private readonly ILookup<Topic, Revision> _byTopic;
    private readonly bool _hasWildcardLinks;

    public RevisionIndex(StateView view)
    {
        History = view.History;
        var providerUsers = new Lazy<ILookup<string, Topic>>(() => ProviderUsers(view.Config));
        _byTopic = LatestNamed(History).SelectMany(TopicsOf, (revision, topic) => (revision, topic))
            .ToLookup(pair => pair.topic, pair => pair.revision);
        _hasWildcardLinks = _byTopic[Topic.ConfigEntries(TerminatingGateway.KindWord)].Any(LinksByWildcard);

        // Every proxy watches all JWT providers, but gets only those that its other entries refer to.
        IEnumerable<Topic> TopicsOf(Revision revision) => revision.Kind == JwtProvider.KindWord
            ? providerUsers.Value[revision.Name]
            : EntryTopics.OfChange(revision.Kind, revision.Name, History.Beside(revision, -1)?.Entry, revision.Entry);
    }

    /// <summary>The history that it was built from.</summary>
    public ConfigHistory History { get; }

    public bool IsEmpty => _byTopic.Count == 0;

    /// <summary>The revisions that notified any of the topics, newest first.</summary>
    public IEnumerable<Revision> Find(IEnumerable<Topic> topics, StateView view) => topics
        .SelectMany(topic => _byTopic[topic].Concat(OfWildcardLinks(topic, view)))
        .Distinct<Revision>(ReferenceEqualityComparer.Instance)
        .OrderByDescending(revision => revision.Index);

    private static bool LinksByWildcard(Revision revision) =>
        revision.Entry is TerminatingGateway gateway && gateway.Services.Any(service => Intention.IsWildcard(service.Name));

    /// <summary>The history lists each entry's revisions together, oldest first, so one pass finds the latest.</summary>
    private static IEnumerable<Revision> LatestNamed(ConfigHistory history)
    {
        Revision? named = null;
        foreach (var revision in history.All)
        {
            if (named is not null && (named.Kind, named.Name) != (revision.Kind, revision.Name))
                yield return named;

            named = revision.Stamp.Name.Length > 0 ? revision : null;
        }

        if (named is not null)
            yield return named;
    }

    /// <summary>The topics of the entries that refer to each JWT provider.</summary>
    private static ILookup<string, Topic> ProviderUsers(ConfigView config) => config.OfKind(ServiceIntentions.KindWord)
        .Concat(config.OfKind(IngressGateway.KindWord))
        .SelectMany(ProvidersOf, (entry, provider) => (entry, provider))
        .ToLookup(use => use.provider, use => Topic.ConfigEntry(use.entry.Kind, use.entry.Name), StringComparer.Ordinal);

    private static IEnumerable<string> ProvidersOf(ConfigEntry entry) => entry switch
    {
        IngressGateway gateway => gateway.TokenProviders(),
        ServiceIntentions intentions => intentions.Sources.SelectMany(source => source.Permissions).Select(permission => permission.Jwt)
            .Append(intentions.Jwt)
            .SelectMany(jwt => jwt?.Providers ?? [], (_, provider) => provider.Name),
        _ => [],
    };

    /// <summary>What a terminating gateway's wildcard covers depends on the catalog, so the index cannot hold it.</summary>
    private IEnumerable<Revision> OfWildcardLinks(Topic topic, StateView view) => _hasWildcardLinks && topic.Kind == TopicKind.Connect
        ? GatewayLink.GatewaysTo(view, topic.Key).SelectMany(gateway => _byTopic[Topic.ConfigEntry(TerminatingGateway.KindWord, gateway)])
        : [];
}
