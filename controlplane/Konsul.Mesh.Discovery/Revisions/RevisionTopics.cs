using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.Discovery.Revisions;

/// <summary>The topics by which a revision counts as part of a proxy's configuration.</summary>
internal static class RevisionTopics
{
    /// <summary>
    /// A sidecar watches a whole kind only to find the entries that concern it, as does a terminating gateway with the service defaults.
    /// A mesh gateway serves all entries of the kinds that it watches.
    /// </summary>
    public static IEnumerable<Topic> Of(ProxyTranslation translation) => translation.Spec is null
        ? translation.Topics.Where(topic => topic != Topic.ConfigEntries(ServiceDefaults.KindWord))
        : translation.Topics.Where(topic => topic.Kind != TopicKind.ConfigEntries);

    /// <summary>Those of a service that a transparent proxy has loaded from its directory. The translation does not have them.</summary>
    public static IEnumerable<Topic> OfLoaded(string service, OutboundSpec spec, StateView view, ResourceCache cache)
    {
        if (view.Ca is not { } ca)
            return [];

        var target = UpstreamTarget.Of(service, spec.Options.Datacenter);
        var chain = OutboundTranslator.ChainOf(view, spec, target, TrustDomain.ForCluster(ca.ClusterId), cache);

        // A terminating gateway's entry notifies the Connect topics of its services.
        return chain.Entries.Topics.Append(Topic.Connect(service));
    }
}
