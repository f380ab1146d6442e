using System.Collections.Immutable;
using System.Text.RegularExpressions;

namespace Konsul.Mesh.Model.Authorization;

/// <summary>
/// Predicts a proxy's decision for a partly known call by keeping the permissions that may still match. Different conditions are treated as
/// independent, which can only turn a definite result into an undetermined one.
/// </summary>
public sealed class CallPrediction
{
    /// <summary>Pairs of rules that <see cref="MayAllowMoreThan"/> examines before it assumes that they differ.</summary>
    private const int MaxPairs = 4096;

    /// <summary>The last one always matches.</summary>
    private readonly List<Rule> _rules;

    private CallPrediction(List<Rule> rules)
    {
        _rules = rules;
        Verdict = rules.TrueForAll(r => r.Allows == rules[0].Allows) ? rules[0].Allows
            : !MayAllowMoreThan(Denied) ? false
            : !Allowed.MayAllowMoreThan(this) ? true
            : null;
    }

    public static CallPrediction Allowed { get; } = new([new Rule(true, [], [])]);

    public static CallPrediction Denied { get; } = new([new Rule(false, [], [])]);

    /// <summary>Whether the call is allowed; null if that depends on <see cref="Unknowns"/>.</summary>
    public bool? Verdict { get; }

    /// <summary>"method", "path", "header NAME" or "JWT".</summary>
    public IEnumerable<string> Unknowns => Verdict is not null
        ? []
        : _rules.SelectMany(r => r.Conditions.Select(c => c.Subject).Concat(r.Methods.IsEmpty ? [] : ["method"])).Distinct();

    /// <param name="request">Null for a TCP connection, which an intention with permissions denies.</param>
    public static CallPrediction Of(IntentionDecision decision, PartialRequest? request)
    {
        if (decision.Permissions is not { } permissions || request is null)
        {
            return decision.Allowed ? Allowed : Denied;
        }

        var rules = new List<Rule>();
        var otherwise = permissions.Otherwise;
        try
        {
            foreach (var matcher in permissions.Matchers)
            {
                var rule = new Rule(matcher.Allows, matcher.Methods, []);
                var isForOtherMethods = request.Method.Length > 0 && !rule.Accepts(request.Method);
                if (isForOtherMethods || matcher.Remaining(request, permissions.Matchers) is not { } conditions)
                {
                    continue;
                }

                rule = new Rule(rule.Allows, request.Method.Length > 0 ? [] : rule.Methods, conditions);
                if (rule is { Methods.IsEmpty: true, Conditions: [] })
                {
                    otherwise = rule.Allows;
                    break;
                }

                rules.Add(rule);
            }
        }
        catch (RegexMatchTimeoutException)
        {
            otherwise = false;
        }

        return rules.Count == 0 ? otherwise ? Allowed : Denied : new CallPrediction([.. rules, new Rule(otherwise, [], [])]);
    }

    /// <summary>Whether there may be such a call that this allows and <paramref name="other"/> denies.</summary>
    public bool MayAllowMoreThan(CallPrediction other)
    {
        if (_rules.Count == other._rules.Count && _rules.Zip(other._rules).All(p => p.First.IsSameAs(p.Second)))
        {
            return false;
        }

        // If any call separates the two, so does one that meets only the conditions of the two rules that decide it.
        var (allows, denies) = (_rules.FindAll(r => r.Allows), other._rules.FindAll(r => !r.Allows));
        string[] methods = ["", .. _rules.Concat(other._rules).SelectMany(r => r.Methods).Distinct()];
        return (long)allows.Count * denies.Count > MaxPairs || allows.Exists(allow => denies.Exists(deny =>
        {
            RequestCondition[] met = [.. allow.Conditions, .. deny.Conditions];
            return methods.Any(method => Decide(method, met) && !other.Decide(method, met));
        }));
    }

    private bool Decide(string method, RequestCondition[] met) =>
        _rules.First(r => r.Accepts(method) && r.Conditions.All(met.Contains)).Allows;

    private sealed record Rule(bool Allows, ImmutableArray<string> Methods, RequestCondition[] Conditions)
    {
        public bool Accepts(string method) => Methods.IsEmpty || Methods.Contains(method);

        public bool IsSameAs(Rule other) =>
            Allows == other.Allows && Methods.SequenceEqual(other.Methods) && Conditions.SequenceEqual(other.Conditions);
    }
}
