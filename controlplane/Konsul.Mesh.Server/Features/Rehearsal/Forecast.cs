using Konsul.Mesh.Discovery.Configuration;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Rehearsal;

/// <summary>What a change does to the calls whose failures no traffic report of this mesh would show.</summary>
/// <param name="Notes">Settings that have no effect, and what could not be checked. They name no service.</param>
internal sealed record Forecast(IReadOnlyList<Harm> Harms, IReadOnlyList<string> Notes)
{
    /// <summary>A rollout stores its harms, so only this many are named.</summary>
    public const int MaxHarms = 50;

    private const int MaxNamedSettings = 20;

    public bool IsHarmful => Harms.Count > 0;

    /// <summary>The forecast for one datacenter. A pure function.</summary>
    /// <param name="calls">Those observed there.</param>
    /// <param name="clients">The proxyless ones that are connected there.</param>
    public static Forecast Of(
        StateView before, StateView after, DiscoveryOptions options,
        IReadOnlyList<ObservedCall> calls, IReadOnlyList<DialingClient> clients)
    {
        var ofClients = new ProxylessClientChanges(before, after, options, clients);
        var ofServers = new ProxylessServerChanges(before, after, options);
        var harms = LostExports.Of(before, after, options, calls).Concat(ofClients.Harms()).Concat(ofServers.Harms());
        return new(
            [.. harms.Distinct().Take(MaxHarms + 1)],
            [.. NoteOn("clients", ofClients.NewlyIgnored()), .. NoteOn("servers", ofServers.NewlyIgnored())]);
    }

    public static Forecast Merge(IReadOnlyList<Forecast> all) =>
        new([.. all.SelectMany(forecast => forecast.Harms)], [.. all.SelectMany(forecast => forecast.Notes).Distinct()]);

    /// <summary>Names from config entries, such as those of headers, as a list of bounded length.</summary>
    public static string List(IEnumerable<string> settings) =>
        string.Join(", ", settings.Distinct().Order(StringComparer.Ordinal).Take(MaxNamedSettings).Select(Shown));

    /// <summary>A user's text must not pass for advice, whose commands stand in backticks.</summary>
    private static string Shown(string setting) => DisplayText.Of(setting, 80).Replace('`', '\'');

    private static string[] NoteOn(string apps, IEnumerable<string> settings) =>
        List(settings) is { Length: > 0 } names ? [$"Proxyless {apps} that the change affects do not apply: {names}."] : [];
}
