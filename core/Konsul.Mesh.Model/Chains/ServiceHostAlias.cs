namespace Konsul.Mesh.Model.Chains;

/// <summary>
/// A service's DNS name that spells out the default namespace or a datacenter. Routes are keyed by the shortest spelling, which omits the
/// default namespace and the caller's own datacenter.
/// </summary>
/// <param name="Shortest">The key of the route if <paramref name="Datacenter"/> is not the caller's.</param>
/// <param name="Local">The key of the route if it is.</param>
/// <param name="Datacenter">Null if the name has none.</param>
public sealed record ServiceHostAlias(string Shortest, string Local, string? Datacenter)
{
    private const string Marker = ".service.";
    private const string DefaultScope = Names.DefaultNamespace + ".ns.";

    /// <param name="host">A result of <see cref="HostName.Of"/>.</param>
    /// <returns>Null if the host has no other spelling. That case allocates nothing.</returns>
    public static ServiceHostAlias? Of(string host)
    {
        var isMeshName = host.EndsWith(".konsul", StringComparison.Ordinal) || host.EndsWith(".consul", StringComparison.Ordinal);
        var marker = isMeshName ? host.LastIndexOf(Marker, StringComparison.Ordinal) : -1;
        if (marker < 0)
        {
            return null;
        }

        var scopeStart = marker + Marker.Length;
        var zoneStart = host.LastIndexOf('.') + 1;
        var scope = host.AsSpan(scopeStart..zoneStart);
        var lacksDatacenter = scope.IsEmpty || scope.EndsWith(".ns.") || scope.EndsWith(".peer.");
        if (lacksDatacenter && !scope.StartsWith(DefaultScope))
        {
            return null;
        }

        var rest = (scope.StartsWith(DefaultScope) ? scope[DefaultScope.Length..] : scope).ToString();
        return rest.Split('.', StringSplitOptions.RemoveEmptyEntries) switch
        {
            [] or [_, "peer"] => new(With(rest), With(rest), null),
            [var datacenter] => new(With(rest), With(""), datacenter),
            [var datacenter, "dc"] => new(With($"{datacenter}."), With(""), datacenter),
            [var ns, "ns", var datacenter, "dc"] => new(With(rest), With($"{ns}.ns."), datacenter),
            _ => null,
        };

        string With(string otherScope) => host[..scopeStart] + otherScope + host[zoneStart..];
    }
}
