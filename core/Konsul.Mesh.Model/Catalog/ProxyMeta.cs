namespace Konsul.Mesh.Model.Catalog;

/// <summary>What a proxy that registers itself says in the metadata of its record.</summary>
public static class ProxyMeta
{
    /// <summary>The only Unix user who may call through the sidecar.</summary>
    public const string AppUserKey = "konsul-app-user";

    /// <summary>Present if the app listens on no port. Nothing listens at the record's port either.</summary>
    public const string CallerOnlyKey = "konsul-caller-only";

    /// <summary>The HOST:PORT at which Prometheus can scrape the proxy.</summary>
    public const string MetricsAddressKey = "konsul-metrics-address";

    /// <summary>Null if every user of the host may call through it.</summary>
    public static string? AppUser(this ServiceInstance proxy) => proxy.Meta.GetValueOrDefault(AppUserKey);

    public static bool IsCallerOnly(this ServiceInstance proxy) => proxy.Meta.ContainsKey(CallerOnlyKey);
}
