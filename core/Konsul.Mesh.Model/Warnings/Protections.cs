using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Model.Warnings;

/// <summary>Finds the settings that restrict traffic, and that one version of a config entry has but another lacks.</summary>
/// <remarks>
/// An entry has subjects, such as the services of a gateway. A subject has a setting if each of its entry points has that setting, so a
/// service that moves to another port, or under a wildcard, keeps its identity. A subject that no traffic reaches has lost nothing.
/// </remarks>
public static class Protections
{
    /// <param name="after">Null if the entry was deleted.</param>
    /// <returns>Phrases such as "Edge.AllowedSources of service shop".</returns>
    public static IEnumerable<string> Lost(ConfigEntry before, ConfigEntry? after)
    {
        // The egress rule for the whole mesh includes those for single namespaces.
        if (after is MeshConfig { TransparentProxy.MeshDestinationsOnly: true })
            yield break;

        var (earlier, later) = (EntryPointsOf(before).ToList(), EntryPointsOf(after).ToList());
        foreach (var subject in earlier.Concat(later).Select(point => point.Subject).Distinct())
        {
            var kept = SettingsOf(subject, later);
            if (kept is null && subject != Subject.WholeEntry)
                continue;
            foreach (var setting in (SettingsOf(subject, earlier) ?? []).Except(kept ?? []))
                yield return subject == Subject.WholeEntry ? setting : $"{setting} of {subject.Kind} {subject.Name}".TrimEnd();
        }
    }

    /// <returns>The settings that every entry point of the subject has; null if it has none.</returns>
    private static IEnumerable<string>? SettingsOf(Subject subject, List<EntryPoint> points)
    {
        // On each port, a service's own name overrides the wildcards.
        var settingsByEntryPoint = (
            from point in points
            where point.Subject.Kind == subject.Kind && Intention.Covers(point.Subject.Name, subject.Name)
            group point by point.Port into onPort
            let named = onPort.Where(point => point.Subject == subject).ToList()
            from point in named.Count > 0 ? named : [.. onPort]
            select point.Settings.Where(setting => setting.IsOn).Select(setting => setting.Name)).ToList();
        return settingsByEntryPoint.Count > 0 ? settingsByEntryPoint.Aggregate(Enumerable.Intersect) : null;
    }

    private static IEnumerable<EntryPoint> EntryPointsOf(ConfigEntry? entry) => entry switch
    {
        IngressGateway gateway =>
            from listener in gateway.Listeners
            from service in listener.Services
            select new EntryPoint(new("service", service.Name), Of(gateway.TlsOf(listener), listener, service), listener.Port),
        AttachedListeners gateway =>
            from listener in gateway.Listeners
            let verifiesClients = listener is { ClientCaFile: not "", AllowUnverifiedClients: false }
            select new EntryPoint(new("listener", listener.Name), [new("the validation of client certificates", verifiesClients)]),
        AttachedRoute route => [new(new("the route", ""), [.. route.Rules.SelectMany(rule => Of(rule.Edge))])],
        TerminatingGateway gateway =>
            gateway.Services.Select(service => new EntryPoint(new("service", service.Name), [new("CAFile", service.CaFile.Length > 0)])),
        ServiceIntentions intentions => [new(Subject.WholeEntry, [new("JWT", RequiresJwt(intentions))])],
        ServiceDefaults service =>
            [new(Subject.WholeEntry, [Of(service.EnvoyExtensions), Of(service.RateLimits?.InstanceLevel), Of(service.ConcurrencyLimit)])],
        ProxyDefaults common => [new(Subject.WholeEntry, [Of(common.EnvoyExtensions), Of(common.ConcurrencyLimit)])],
        RateLimit limit => [new(Subject.WholeEntry, [new("Limits", !limit.Limits.IsEmpty)])],
        MeshConfig mesh => [new(Subject.WholeEntry, Of(mesh.TransparentProxy ?? new()))],
        _ => [],
    };

    private static Protection[] Of(GatewayTls? tls, IngressListener listener, IngressService service) =>
    [
        new("TLS", tls is not null),
        new("TLS.ClientCAFile", tls is { ClientCaFile: not "", AllowUnverifiedClients: false }),
        new("JWT", IsRequired(listener.Jwt) || IsRequired(service.Jwt)),
        .. Of(service.Edge),
    ];

    private static Protection[] Of(EdgePolicy? edge) =>
    [
        new("Edge.AllowedSources", edge is { AllowedSources.IsEmpty: false }),
        new("Edge.BasicAuth", edge?.BasicAuth is not null),
        new("Edge.Authorizer", edge?.Authorizer is not null),
        new("Edge.MaxRequestBytes", edge?.MaxRequestBytes > 0),
    ];

    private static Protection[] Of(MeshTransparentProxy egress) =>
    [
        new("TransparentProxy.MeshDestinationsOnly", egress.MeshDestinationsOnly),
        new("TransparentProxy.MeshDestinationsOnlyNamespaces", !egress.MeshDestinationsOnlyNamespaces.IsEmpty),
    ];

    private static Protection Of(IEnumerable<EnvoyExtension> extensions) =>
        new($"the extension {ExternalCheck.ExtensionName}", extensions.Any(extension => extension.Name == ExternalCheck.ExtensionName));

    private static Protection Of(InstanceRateLimit? limit) =>
        new("RateLimits", limit is { RequestsPerSecond: > 0 } or { Routes.IsEmpty: false });

    /// <summary>A change to <c>none</c> is deliberate, so only the loss of the field counts.</summary>
    private static Protection Of(string concurrencyLimit) => new("ConcurrencyLimit", concurrencyLimit.Length > 0);

    private static bool RequiresJwt(ServiceIntentions intentions) =>
        IsRequired(intentions.Jwt) || intentions.Sources.SelectMany(source => source.Permissions).Any(rule => IsRequired(rule.Jwt));

    private static bool IsRequired(IntentionJwt? jwt) => jwt is { Providers.IsEmpty: false };

    /// <param name="Name">That of a service may be a wildcard.</param>
    private sealed record Subject(string Kind, string Name)
    {
        /// <summary>Has the settings that apply to all of an entry's traffic.</summary>
        public static readonly Subject WholeEntry = new("", "");
    }

    private sealed record EntryPoint(Subject Subject, Protection[] Settings, int Port = 0);

    private sealed record Protection(string Name, bool IsOn);
}
