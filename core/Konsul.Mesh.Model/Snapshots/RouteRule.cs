using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>One line of a <see cref="RouteTable"/>: forwards to its shares, or has a <see cref="Redirect"/> or a <see cref="Response"/>.</summary>
public sealed record RouteRule
{
    /// <summary>Null matches everything.</summary>
    public ServiceRouteHttpMatch? Match { get; init; }

    /// <summary>Empty exactly for a redirect or direct response.</summary>
    public ImmutableArray<RouteShare> Shares { get; init; } = [];

    /// <summary>Takes the place of the matched path or prefix; empty for none.</summary>
    public string PrefixRewrite { get; init; } = "";

    /// <summary>Zero for the proxy's own limit.</summary>
    public TimeSpan IdleTimeout { get; init; }

    public RetryPolicy Retry { get; init; } = RetryPolicy.Default;

    public ImmutableArray<RouteMirror> Mirrors { get; init; } = [];

    public ServiceRouteRedirect? Redirect { get; init; }

    public ServiceRouteResponse? Response { get; init; }

    public ServiceRouteFault? Fault { get; init; }

    /// <summary>Takes the place of the whole path; empty for none.</summary>
    public string PathRewrite { get; init; } = "";

    public RegexRewrite? RegexRewrite { get; init; }

    public CorsPolicy? Cors { get; init; }

    /// <summary>On a gateway's attached routes only.</summary>
    public EdgePolicy? Edge { get; init; }

    /// <summary>Whether one of its clusters has <see cref="Cluster.BackendTls"/>.</summary>
    public bool OriginatesTls { get; init; }

    /// <inheritdoc cref="AttachedRule.Precedence"/>
    public long Precedence { get; init; }
}
