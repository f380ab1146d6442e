using System.Collections.Immutable;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.Wire.Mapping;
using Intentions = Konsul.Mesh.Wire.V1.Intentions;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>Translates a service's intentions, copying an entry's JWT requirement into each of its permissions.</summary>
internal static class IntentionsTranslator
{
    public static Intentions Translate(StateView view, string service, bool defaultAllow)
    {
        (var intentions, defaultAllow) = Enforced(view, service, defaultAllow);
        var names = intentions.SelectMany(i => i.Permissions).SelectMany(p => new[] { p.Jwt, p.CommonJwt }).SelectMany(j => j?.Providers ?? []).Select(p => p.Name);
        var wire = IntentionsMapping.ToWire(
            intentions, defaultAllow, names.Distinct().Order(StringComparer.Ordinal).Select(n => view.Config.Find(JwtProvider.KindWord, n)).OfType<JwtProvider>());
        return ExternalCheckMapping.Guard(wire, ExternalChecks.OfService(view.Config, service));
    }

    /// <summary>The intentions and the default that a proxy evaluates, with the JWTs of entries and less specific denials.</summary>
    public static (List<Intention> Intentions, bool DefaultAllow) Enforced(StateView view, string service, bool defaultAllow)
    {
        // Finding an entry assembles all of its sources, so it must not be done once for each.
        var jwts = Intention.PatternsOf(service).Distinct().ToDictionary(pattern => pattern, pattern => JwtOf(view, pattern));
        var common = Intention.PatternsOf(service).Select(pattern => jwts[pattern]).FirstOrDefault(jwt => jwt is not null);
        var otherwise = defaultAllow ? common : null;
        var stored = view.Intentions.ForDestination(service);
        var resolved = defaultAllow ? new UnmatchedRequests(stored, otherwise).Resolve() : stored;
        var intentions = resolved.Select(i => RequireJwt(i, jwts[i.DestinationName], otherwise)).ToList();
        if (common is not null)
        {
            // Callers allowed only by the default policy must present a JWT too.
            if (otherwise is not null && !intentions.Any(i => i.SourceName == Intention.Everything))
            {
                intentions.Add(new Intention
                {
                    SourceName = Intention.Everything,
                    DestinationName = Intention.Everything,
                    Action = IntentionAction.Deny,
                    Permissions = [Anything(otherwise)],
                });
            }

            defaultAllow = false;
        }

        return (intentions, defaultAllow);
    }

    /// <summary>Changes whenever the translation may.</summary>
    public static object CacheVersion(StateView view, bool defaultAllow) =>
        (view.Config.IndexOf(ServiceIntentions.KindWord), view.Config.IndexOf(JwtProvider.KindWord), defaultAllow,
            view.Config.IndexOf(ServiceDefaults.KindWord), view.Config.IndexOf(ProxyDefaults.KindWord));

    /// <summary>Without service-defaults and proxy-defaults, whose checks change more of a proxy than this resource.</summary>
    public static IEnumerable<Topic> Topics(string service) =>
    [
        Topic.IntentionsFor(service), Topic.ConfigEntries(JwtProvider.KindWord),
        .. Intention.PatternsOf(service).Select(pattern => Topic.ConfigEntry(ServiceIntentions.KindWord, pattern)),
    ];

    private static IntentionJwt? JwtOf(StateView view, string destination) =>
        view.Config.Find(ServiceIntentions.KindWord, destination) is ServiceIntentions { Jwt: { Providers.IsEmpty: false } jwt } ? jwt : null;

    /// <param name="jwt">The entry's JWT requirement for all callers.</param>
    /// <param name="otherwise">The JWT that allows a request matching no permission; null denies it.</param>
    private static Intention RequireJwt(Intention intention, IntentionJwt? jwt, IntentionJwt? otherwise)
    {
        if (intention.Permissions.IsEmpty)
        {
            return jwt is null || intention.Action == IntentionAction.Deny ? intention : intention with { Action = IntentionAction.Deny, Permissions = [Anything(jwt)] };
        }

        var permissions = intention.Permissions.Select(p => p.Action == "allow" ? p with { CommonJwt = jwt ?? p.CommonJwt } : p);
        return intention with { Permissions = [.. permissions, .. otherwise is null ? ImmutableArray<IntentionPermission>.Empty : [Anything(otherwise)]] };
    }

    private static IntentionPermission Anything(IntentionJwt jwt) => new() { Action = "allow", Jwt = jwt };
}
