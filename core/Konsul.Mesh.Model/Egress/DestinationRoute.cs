namespace Konsul.Mesh.Model.Egress;

/// <summary>Sends a transparent proxy's traffic for a Destination to the cluster of its terminating gateways.</summary>
public sealed record DestinationRoute(string Service, string Cluster, DestinationModel Destination)
{
    /// <summary>The most specific match, and among equals the first.</summary>
    public static DestinationRoute? Find(IEnumerable<DestinationRoute> routes, string? host, int port)
    {
        (DestinationRoute? Route, int Specificity) best = default;
        foreach (var route in routes)
        {
            if (route.Destination.Port == port && route.Destination.Specificity(host) is var specificity && specificity > best.Specificity)
                best = (route, specificity);
        }

        return best.Route;
    }
}
