using System.Collections.Immutable;
using System.Globalization;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Proxy.Core.Requests;

namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>A service's routes, compiled once for all its limits that are keyed by route, and not at all if there is none.</summary>
internal sealed class RouteIndex(ImmutableArray<ServiceRouteHttpMatch> routes)
{
    private RouteMatcher[]? _matchers;

    /// <summary>Not thread-safe, but its result is.</summary>
    /// <returns>Gives the position of a request's route, or -1.</returns>
    public Func<IRequestView, string> Reader()
    {
        var matchers = _matchers ??= [.. routes.Select(route => new RouteMatcher(route))];
        return request => Array.FindIndex(matchers, matcher => matcher.Matches(request)).ToString(CultureInfo.InvariantCulture);
    }
}
