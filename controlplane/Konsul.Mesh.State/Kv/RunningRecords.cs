using Konsul.Mesh.Model;

namespace Konsul.Mesh.State.Kv;

/// <summary>The prefixes of the servers' own keys that describe running things, which a restore therefore keeps.</summary>
public static class RunningRecords
{
    /// <summary>Within <see cref="NamespacedKey.System"/>.</summary>
    public const string Datacenters = "datacenters/";

    public static string DeregisteredInstances { get; } = NamespacedKey.Of(NamespacedKey.Internal, "deregistered/");

    public static string InstancesInMaintenance { get; } = NamespacedKey.Of(NamespacedKey.Internal, "maintenance/");

    public static string Quotas { get; } = NamespacedKey.Of(NamespacedKey.System, "quotas/");

    private static string[] Prefixes { get; } =
        [DeregisteredInstances, InstancesInMaintenance, Quotas, NamespacedKey.Of(NamespacedKey.System, Datacenters)];

    internal static bool Contains(string key)
    {
        foreach (var prefix in Prefixes)
        {
            if (key.StartsWith(prefix, StringComparison.Ordinal))
                return true;
        }

        return false;
    }
}
