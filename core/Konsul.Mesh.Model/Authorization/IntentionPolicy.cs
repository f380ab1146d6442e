using System.Collections.Frozen;
using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Intentions;

namespace Konsul.Mesh.Model.Authorization;

/// <summary>
/// All intentions about one destination, compiled. The single intention of highest precedence decides
/// (see <see cref="Intention.Precedence"/>), whatever the order in which they were written; without any, the default does.
/// </summary>
public sealed class IntentionPolicy
{
    private readonly FrozenDictionary<string, IntentionDecision> _bySource;
    private readonly IntentionDecision _otherwise;

    private IntentionPolicy(string destination, FrozenDictionary<string, IntentionDecision> bySource, IntentionDecision otherwise)
    {
        Destination = destination;
        _bySource = bySource;
        _otherwise = otherwise;
    }

    /// <summary>A proxy's policy until it receives its configuration.</summary>
    public static IntentionPolicy DenyAll { get; } =
        new("", FrozenDictionary<string, IntentionDecision>.Empty, IntentionDecision.Refused);

    public string Destination { get; }

    /// <summary>The JWT providers that the permissions reference.</summary>
    public ImmutableArray<JwtProvider> TokenProviders { get; private init; } = [];

    public IReadOnlyList<ExternalCheck> Checks { get; private init; } = [];

    /// <summary>The names and wildcards that have a decision of their own.</summary>
    public ImmutableArray<string> Sources => _bySource.Keys;

    private bool DeniesOtherPeers { get; init; }

    /// <param name="destination">The service whose inbound side this policy guards; never a wildcard.</param>
    /// <param name="intentions">Any intentions; those about other destinations are ignored.</param>
    /// <param name="defaultAction">Applies when no intention or permission matches.</param>
    /// <param name="providers">The referenced JWT providers. Tokens from others count as absent.</param>
    /// <exception cref="FormatException">A regular expression is invalid.</exception>
    public static IntentionPolicy Compile(string destination, IEnumerable<Intention> intentions, IntentionAction defaultAction, params IEnumerable<JwtProvider> providers)
    {
        var otherwise = new IntentionDecision(defaultAction == IntentionAction.Allow, "");
        var bySource = new Dictionary<string, IntentionDecision>(StringComparer.Ordinal);
        var about = intentions.Where(i => Intention.Covers(i.DestinationName, destination)).ToList();

        var isRestricted = RestrictsPeers(about);
        var peerDefault = isRestricted ? IntentionAction.Deny : defaultAction;
        foreach (var intention in about.OrderBy(i => i.Precedence).ThenBy(i => i.Action == IntentionAction.Deny))
        {
            var permissions =
                RequestPermissions.Compile(intention, PeeredName.IsPeered(intention.SourceName) ? peerDefault : defaultAction);
            var decision = new IntentionDecision(intention.Action == IntentionAction.Allow && permissions is null, intention.Id, permissions);
            if (Intention.IsWildcard(intention.SourceName))
            {
                // A wildcard source of higher precedence also overrules the narrower sources seen so far (8 beats 6).
                foreach (var source in bySource.Keys.Where(s => Intention.Covers(intention.SourceName, s)).ToList())
                {
                    bySource.Remove(source);
                }
            }

            bySource[intention.SourceName] = decision;
        }

        return new IntentionPolicy(destination, bySource.ToFrozenDictionary(StringComparer.Ordinal), otherwise)
        {
            TokenProviders = [.. providers],
            DeniesOtherPeers = isRestricted,
        };
    }

    /// <summary>A wildcard that restricts local callers matches no peer, and must not leave the service more open to peers.</summary>
    internal static bool RestrictsPeers(IEnumerable<Intention> intentions) =>
        intentions.Any(i => i.Action == IntentionAction.Deny && Intention.IsWildcard(i.SourceName) && !PeeredName.IsPeered(i.SourceName));

    /// <summary>With checks no source is allowed outright, which denies TCP and keeps gateways from caching the responses.</summary>
    public IntentionPolicy With(IReadOnlyList<ExternalCheck> checks)
    {
        return checks.Count == 0
            ? this
            : new(Destination, _bySource.ToFrozenDictionary(s => s.Key, s => Checked(s.Value), StringComparer.Ordinal), Checked(_otherwise))
            {
                TokenProviders = TokenProviders,
                Checks = checks,
                DeniesOtherPeers = DeniesOtherPeers,
            };

        IntentionDecision Checked(IntentionDecision decision) =>
            (decision.Allowed ? RequestPermissions.AnyRequest : decision.Permissions) is { } permissions
                ? new(false, decision.IntentionId, permissions) { Checks = checks }
                : decision;
    }

    /// <param name="source">A qualified name or a <see cref="PeeredName"/>.</param>
    public IntentionDecision Decide(string source) => _bySource.TryGetValue(source, out var decision)
        ? decision
        : Intention.PatternsOf(source).Select(_bySource.GetValueOrDefault).FirstOrDefault(d => d is not null)
            ?? (DeniesOtherPeers && PeeredName.IsPeered(source) ? IntentionDecision.Refused : _otherwise);
}
