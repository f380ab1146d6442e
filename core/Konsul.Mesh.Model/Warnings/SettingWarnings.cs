using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Warnings;

/// <summary>The warnings about a config entry that the HTTP API, <c>konsulctl validate</c> and <c>konsulctl check</c> show.</summary>
public static class SettingWarnings
{
    /// <param name="entries">The other entries. A missing one causes no warning, so the set may be partial.</param>
    public static IEnumerable<SettingWarning> Of(ConfigEntry entry, IConfigEntrySet entries) =>
        entry.DroppedSettings.Concat(Unsupported(entry)).Concat(UnfollowedChains(entry, entries))
            .Concat(ExternalCheckWarnings.Of(entry, entries)).Concat(AmbiguousDestinations(entry, entries))
            .Concat(ExportedRoutes(entry, entries)).Concat(DotNetPatterns(entry))
            .Concat(Below(Setting.Of(entry), new InertSettings(entry, entries))).Concat(ShadowedRules.Of(entry, entries))
            .DistinctBy(warning => warning.Field);

    /// <summary>Those that do not depend on another entry.</summary>
    public static IEnumerable<SettingWarning> Of(ConfigEntry entry) => Of(entry, new SingleEntry(entry));

    /// <summary>Those that a server cannot give once a client has parsed and rewritten the entry.</summary>
    public static IEnumerable<SettingWarning> OfInput(ConfigEntry entry) => entry.DroppedSettings;

    private static IEnumerable<SettingWarning> Below(Setting parent, InertSettings inert) => parent.Children.SelectMany(setting =>
        setting.Value is TimeSpan { Ticks: > 0 and < TimeSpan.TicksPerMillisecond } duration
            ? [new(setting.Path, $"is only {duration.Ticks * TimeSpan.NanosecondsPerTick}ns: {SettingWarning.UnitAdvice}")]
        : inert.Reason(setting) is { } reason && setting.IsSet ? [new(setting.Path, $"has no effect: {reason}")]
        : UnknownVariable(setting) is { } variable ? [new(setting.Path, $"has the unsupported variable {variable}, which is sent as text")]
        : Below(setting, inert));

    private static string? UnknownVariable(Setting setting) =>
        setting is { Parent: { Owner: HeaderModifiers or ServiceRouteResponse, Name: "Add" or "Set" or "Headers" }, Value: string value }
            ? new HeaderTemplate(value).Unknown.Select(variable => DisplayText.Of(variable)).FirstOrDefault()
            : null;

    private static IEnumerable<SettingWarning> DotNetPatterns(ConfigEntry entry) =>
        from field in EntryPatterns.All(entry)
        let reason = SafeRegex.WhyNotRe2(field.Pattern)
        where reason is not null
        select new SettingWarning(field.Path, $"is matched by .NET's rules, because for RE2 it {reason}; rewrite it in RE2's syntax");

    private static IEnumerable<SettingWarning> AmbiguousDestinations(ConfigEntry entry, IConfigEntrySet entries) =>
        from service in ConfigLinks.Of(entry)
        where entries.Defaults(service)?.Destination is { } hosts && new DestinationModel(hosts.Addresses, hosts.Port).OnlyHost is null
        select new SettingWarning(
            entry switch { ServiceRouter => "Routes", ServiceSplitter => "Splits", _ => "Redirect or Failover" },
            $"leads to {service}, a Destination with several hosts, which serves only requests whose Host is one of them");

    /// <summary>Routes run in the caller's proxy, and a peer's proxies do not get them.</summary>
    private static IEnumerable<SettingWarning> ExportedRoutes(ConfigEntry entry, IConfigEntrySet entries) =>
        from routing in entry is ExportedServices ? ConfigLinks.Kinds.SelectMany(entries.OfKind) : [entry]
        let setting = routing switch
        {
            ServiceRouter => "Routes",
            ServiceSplitter splitter when !OnlyForwardsToDefault(splitter, entries) => "Splits",
            ServiceResolver { Redirect: not null } => "Redirect",
            _ => null,
        }
        where setting is not null && (entry as ExportedServices ?? entries.Exports())?.ConsumersOf(routing.Name).Any() == true
        select entry is ExportedServices
            ? new SettingWarning("Services", $"includes {routing.Name}, whose {routing.Kind} does not apply to calls from peers")
            : new SettingWarning(setting, $"does not apply to calls from the peers to which {routing.Name} is exported");

    /// <summary>Such a splitter, as a canary's promotion leaves it, sends calls where a peer's go anyway.</summary>
    private static bool OnlyForwardsToDefault(ServiceSplitter splitter, IConfigEntrySet entries) =>
        splitter.Splits is [{ Service: "", RequestHeaders: null, ResponseHeaders: null } only]
        && only.ServiceSubset == entries.Resolver(splitter.Name)?.DefaultSubset;

    private static IEnumerable<SettingWarning> UnfollowedChains(ConfigEntry entry, IConfigEntrySet entries) =>
        from service in entry is AttachedRoute { Listeners.IsEmpty: false } route ? route.Services() : []
        where ConfigLinks.LeaveNamespace(entries, service)
        select new SettingWarning(
            "Rules", $"leads to {service}, whose splitter or resolver leads to another namespace, which a gateway does not follow");

    /// <summary>An earlier release may have stored what a write rejects.</summary>
    private static SettingWarning[] Unsupported(ConfigEntry entry)
    {
        try
        {
            SupportedSettings.Require(entry);
            return [];
        }
        catch (ConfigEntryException e)
        {
            var startsWithField = e.Message.StartsWith($"{e.Path} ", StringComparison.Ordinal);
            return [new(e.Path, startsWithField ? e.Message[(e.Path.Length + 1)..] : e.Message)];
        }
    }

    private sealed class SingleEntry(ConfigEntry entry) : IConfigEntrySet
    {
        public ConfigEntry? Find(string kind, string name) => OfKind(kind).FirstOrDefault(e => e.Name == name);

        public IEnumerable<ConfigEntry> OfKind(string kind) => kind == entry.Kind ? [entry] : [];
    }
}
