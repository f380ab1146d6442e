using System.Net;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Proxy.Core.Listeners.Capture;

namespace Konsul.Mesh.Proxy.Core.Outbound.Egress;

/// <summary>The Destinations that a captured connection may be for: those on the port that it dialed.</summary>
internal readonly struct DestinationCandidates
{
    public DestinationCandidates(CaptureModel capture, IPEndPoint dialed)
    {
        // No Destination captures a port that a meshed pod excludes.
        var onPort = capture.DestinationsOn(dialed.Port);
        var isCapturable = onPort.Any() && capture.Find(dialed) is null;
        Routes = isCapturable ? onPort : [];
        HasNames = Routes.Any(route => route.Destination.HasNames);
        Dialed = dialed;
    }

    /// <summary>The connection's original destination.</summary>
    public IPEndPoint Dialed { get; }

    public IEnumerable<DestinationRoute> Routes { get; }

    /// <summary>Whether one of them lists a host name, so that the client's first bytes matter.</summary>
    public bool HasNames { get; }

    /// <param name="host">Null matches nothing.</param>
    public EgressRouter.Match? MatchHost(string? host) =>
        DestinationRoute.Find(Routes, host, Dialed.Port) is { } route ? new(route, host!) : null;

    public EgressRouter.Match? MatchAddress() => Routes.Any() ? MatchHost(ExternalHost.Of(Dialed.Address)) : null;
}
