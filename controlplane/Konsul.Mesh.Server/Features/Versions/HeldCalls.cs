using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Versions;

/// <summary>The servers cannot tell whether a silent instance still serves. Its callers can, and turn to held instances if not.</summary>
internal static class HeldCalls
{
    public static readonly TimeSpan Window = TimeSpan.FromSeconds(15);

    /// <summary>Whether callers' proxies have recently sent calls to the held instances of any of these services.</summary>
    public static bool AreIn(TrafficSnapshot recent, IReadOnlyCollection<string> services) => recent
        .Edges((_, destination) => services.Contains(destination), (_, _) => Reporter.Source)
        .Exists(edge => GuardedVersions.SubsetBehind(edge.Subset) is not null && edge.Stats.Requests + edge.Stats.Connections > 0);

    public static bool AreIn(TrafficStore traffic, IReadOnlyCollection<string> services) =>
        AreIn(traffic.Snapshot(Window, about: services), services);
}
