using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// A <c>service-resolver</c> entry selects the instances of the service that it is named after, and says how callers balance over them.
/// </summary>
public sealed record ServiceResolver : ConfigEntry
{
    public const string KindWord = "service-resolver";

    public override string Kind => KindWord;

    /// <summary>Names the subset that gets the calls that ask for none.</summary>
    /// <field default="all instances"/>
    public string DefaultSubset { get; init => field = value ?? ""; } = "";

    /// <summary>Defines groups of instances, such as versions. Each key is a subset's name.</summary>
    public ImmutableSortedDictionary<string, ServiceSubset> Subsets { get; init => field = value ?? field; } =
        ImmutableSortedDictionary<string, ServiceSubset>.Empty;

    /// <summary>
    /// Sends all calls to another service, datacenter or peer. It cannot be combined with <c>Subsets</c>, <c>DefaultSubset</c> or
    /// <c>Failover</c>.
    /// </summary>
    public ResolverRedirect? Redirect { get; init; }

    /// <summary>
    /// Says where calls go while no instance is healthy and reachable. Each key is a subset's name, or <c>*</c> for the subsets that are
    /// not listed and the service as a whole.
    /// </summary>
    public ImmutableSortedDictionary<string, ResolverFailover> Failover { get; init => field = value ?? field; } =
        ImmutableSortedDictionary<string, ResolverFailover>.Empty;

    /// <summary>Makes callers prefer the instances near them.</summary>
    /// <field default="from `proxy-defaults`"/>
    public PrioritizeByLocality? PrioritizeByLocality { get; init; }

    /// <summary>Limits the time to connect to an instance, including TLS. More than 10 minutes counts as 10 minutes.</summary>
    /// <field default="`5s`"/>
    public TimeSpan ConnectTimeout { get; init; }

    /// <summary>Limits the time of a whole request, until its response ends. A route's own <c>RequestTimeout</c> overrides it.</summary>
    /// <field default="no limit"/>
    public TimeSpan RequestTimeout { get; init; }

    /// <summary>Chooses how a caller picks an instance.</summary>
    public LoadBalancer? LoadBalancer { get; init; }

    /// <summary>The peers' services that it redirects or fails over to, each as a <see cref="PeeredName"/>.</summary>
    public IEnumerable<string> PeerTargets() =>
        from to in Failover.Values.SelectMany(f => f.Targets).Select(t => (t.Service, t.Peer))
            .Append((Service: Redirect?.Service ?? "", Peer: Redirect?.Peer ?? ""))
        where to.Peer.Length > 0
        select PeeredName.Of(to.Service.Length > 0 ? to.Service : Name, to.Peer);
}
