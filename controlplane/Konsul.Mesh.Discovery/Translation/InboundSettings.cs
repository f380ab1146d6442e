using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>
/// Applies the settings between a sidecar and its app: from the registration, else service-defaults, else proxy-defaults.
/// </summary>
internal static class InboundSettings
{
    private const int MaxMilliseconds = 24 * 60 * 60 * 1000;

    public static bool IsPermissive(IConfigEntrySet entries, string service, ServiceInstance sidecar, bool isPod)
    {
        if (ExternalChecks.OfService(entries, service).Count > 0)
            return false;
        if (isPod && sidecar.Meta.TryGetValue(KubernetesCatalog.MutualTlsModeKey, out var annotated))
            return annotated == "permissive";
        var mode = entries.Defaults(service)?.MutualTlsMode is { Length: > 0 } own ? own : entries.ProxyDefaults()?.MutualTlsMode;
        return mode == "permissive"
            && entries.Find(MeshConfig.KindWord, MeshConfig.KindWord) is MeshConfig { AllowEnablingPermissiveMutualTls: true };
    }

    public static ServiceProtocol ProtocolOf(IConfigEntrySet entries, ProxyRegistration proxy) =>
        proxy.Protocol == ServiceProtocol.Auto
        && Enum.TryParse<ServiceProtocol>(entries.DeclaredProtocolOf(proxy.DestinationServiceName), ignoreCase: true, out var declared)
            ? declared
            : proxy.Protocol;

    public static InboundListener Apply(InboundListener listener, IConfigEntrySet entries, string service, ServiceInstance sidecar)
    {
        var proxy = sidecar.Proxy!;
        var (own, common) = (entries.Defaults(service), entries.ProxyDefaults());
        var settings = ProxyConfigMap.Layered(proxy, own, common);
        var concurrencyLimit = entries.ConcurrencyLimitOf(service);
        return listener with
        {
            MaxConnections = Number("max_inbound_connections"),
            ConnectTimeout = TimeSpan.FromMilliseconds(Math.Min(Number("local_connect_timeout_ms"), MaxMilliseconds)),
            RequestTimeout = TimeSpan.FromMilliseconds(Math.Min(Number("local_request_timeout_ms"), MaxMilliseconds)),
            ConcurrencyLimit = ConcurrencyRules.NumberOf(concurrencyLimit),
            FindsConcurrencyLimit = concurrencyLimit == ConcurrencyRules.Automatic,
            CallerPriority = own is null ? [] : [.. ConcurrencyRules.CallersOf(own)],
            AccessLogs = common?.AccessLogs,
            IsPermissive = IsPermissive(entries, service, sidecar, listener.IsPod),
            Exposed =
            [
                .. ExposedPaths.Of(proxy, own, common)
                    .Select(p => p with { LocalPathPort = p.LocalPathPort > 0 ? p.LocalPathPort : listener.LocalPort })
                    .Where(p => p.LocalPathPort > 0 || !listener.IsPod),
            ],
        };

        // A value that is not a positive integer falls through to the next layer.
        int Number(string name) =>
            settings.Where(s => s.Key == name).Select(s => ProxyConfigValues.Integer(s.Value) ?? 0).LastOrDefault(n => n > 0);
    }
}
