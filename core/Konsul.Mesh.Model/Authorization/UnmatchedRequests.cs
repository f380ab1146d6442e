using System.Collections.Immutable;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Model.Authorization;

/// <summary>Lets less specific intentions deny the requests that match no permission, where the default policy would allow them.</summary>
/// <remarks>
/// A proxy consults one intention for each source, and then the default. So the servers append the denials of the less specific intentions
/// to that intention's permissions, and proxies of every release enforce them. A less specific intention with the action deny adds one
/// permission that denies everything. Otherwise those with permissions add theirs, in order of precedence and up to the last deny.
/// </remarks>
public sealed class UnmatchedRequests
{
    private static readonly IntentionPermission DenyAny = new() { Action = "deny" };

    private readonly IReadOnlyList<Intention> _intentions;
    private readonly ILookup<string, Intention> _bySource;
    private readonly IntentionJwt? _defaultJwt;
    private readonly bool _deniesOtherPeers;

    /// <param name="intentions">Those that cover one destination.</param>
    /// <param name="defaultJwt">What a request needs to be allowed by the default policy; null for nothing.</param>
    public UnmatchedRequests(IReadOnlyList<Intention> intentions, IntentionJwt? defaultJwt = null)
    {
        _intentions = intentions;
        _bySource = intentions.ToLookup(intention => intention.SourceName, StringComparer.Ordinal);
        _defaultJwt = defaultJwt;
        _deniesOtherPeers = IntentionPolicy.RestrictsPeers(intentions);
    }

    /// <summary>The intentions with the appended permissions.</summary>
    public IEnumerable<Intention> Resolve()
    {
        foreach (var intention in _intentions)
        {
            var source = intention.SourceName;
            yield return intention.Permissions.IsEmpty ? intention : Extended(intention, source);

            // A deny for web => * is less specific than the permissions of * => api, and concerns only web. So web gets its own copy.
            var isDeny = intention is { Action: IntentionAction.Deny, Permissions.IsEmpty: true };
            if (isDeny && Matching(source)[0] is { Permissions.IsEmpty: false } decisive && decisive.SourceName != source)
            {
                yield return Extended(decisive, source);
            }
        }
    }

    /// <summary>What follows the permissions that decide for a source. Empty if there are none, or nothing else denies a request.</summary>
    public ImmutableArray<IntentionPermission> RulesFor(string source)
    {
        if (Matching(source) is not [{ Permissions.IsEmpty: false }, .. var lessSpecific])
        {
            return [];
        }

        var isDenied = lessSpecific.Exists(intention => intention is { Action: IntentionAction.Deny, Permissions.IsEmpty: true });
        if (isDenied || (_deniesOtherPeers && PeeredName.IsPeered(source)))
        {
            return [DenyAny];
        }

        // An allow only makes an exception to a later deny, so it must ask for as much as the default policy does.
        var rules = lessSpecific.SelectMany(intention => intention.Permissions).ToList();
        var untilLastDeny = rules.Take(rules.FindLastIndex(rule => rule.Action == "deny") + 1);
        return [.. untilLastDeny.Select(rule => rule.Action == "allow" ? rule with { CommonJwt = _defaultJwt } : rule)];
    }

    /// <summary>The sources that lose a request which the default policy alone would allow.</summary>
    public IEnumerable<string> AffectedSources() => _bySource.Select(group => group.Key)
        .Where(source => !RulesFor(source).IsEmpty && !Matching(source)[0].Permissions.Any(MatchesEveryRequest));

    private static bool MatchesEveryRequest(IntentionPermission rule) =>
        rule is { Jwt: null, Http: { PathPrefix: "/", Methods.IsEmpty: true, Header.IsEmpty: true } };

    private Intention Extended(Intention decisive, string source) =>
        decisive with { SourceName = source, Permissions = [.. decisive.Permissions, .. RulesFor(source)] };

    /// <summary>Highest precedence first.</summary>
    private List<Intention> Matching(string source) =>
        [.. Intention.PatternsOf(source).SelectMany(pattern => _bySource[pattern]).OrderByDescending(intention => intention.Precedence)];
}
