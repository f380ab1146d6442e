using Konsul.Mesh.Model.Chains;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>Host names in the normalized form that the engine expects.</summary>
internal static class ServiceHosts
{
    public static string Of(Uri target) => HostName.Of(target.IdnHost);

    /// <summary>Whether a service could have the host, now or later.</summary>
    public static bool MayNameService(string host) =>
        host.EndsWith(".konsul", StringComparison.Ordinal) || host.EndsWith(".consul", StringComparison.Ordinal)
        || (host != "localhost" && !host.AsSpan().ContainsAny('.', ':'));
}
