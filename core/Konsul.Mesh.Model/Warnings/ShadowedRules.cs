using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Model.Text.Patterns;

namespace Konsul.Mesh.Model.Warnings;

/// <summary>Finds the restricted rules that a client can get around through an open one.</summary>
/// <remarks>
/// An open rule inside a restricted area is an exception that its author meant, such as /admin/health. So the rules are not compared as
/// sets. A few paths are tried on them instead, and each warning has one as its proof:
/// <list type="bullet">
/// <item>An ordinary path of the restricted rule, which a catch-all such as /(.*) takes.</item>
/// <item>That path followed by one of an open rule from outside the area, which a pattern such as .*\.php takes.</item>
/// <item>The paths of open rules that their rewrites could turn into what the app receives from the restricted one.</item>
/// </list>
/// </remarks>
public sealed class ShadowedRules
{
    /// <summary>Counted against the steps, so that one entry cannot cause more than a thousand rewrites.</summary>
    private const long StepsOfRewrite = NfaRegex.DefaultSteps / 1000;

    private const long StepsOfRow = 100;

    /// <summary>A check looks at a rule once for each restricted route of its host.</summary>
    private static readonly ConditionalWeakTable<AttachedRule, ProbedRule> Probed = [];

    private long _steps = NfaRegex.DefaultSteps;

    /// <param name="entries">Has the other routes of the gateway, and its listeners.</param>
    public static IReadOnlyList<SettingWarning> Of(ConfigEntry entry, IConfigEntrySet entries)
    {
        List<SettingWarning> warnings = [];
        try
        {
            var found = entry switch
            {
                ServiceRouter router => new ShadowedRules().InRouter(router),
                AttachedRoute route when route.Rules.Any(rule => rule.Edge?.RestrictsAccess() == true) =>
                    new ShadowedRules().InGateway(route, entries),
                _ => [],
            };
            foreach (var warning in found.DistinctBy(warning => warning.Field))
                warnings.Add(warning);
        }
        catch (RegexMatchTimeoutException)
        {
            // The patterns are too costly to try any further.
        }

        return warnings;
    }

    /// <summary>The listeners that serve a route, each with a host pattern that the route has there.</summary>
    private static List<(string Listener, string Host)> HostsOf(AttachedRoute route, ILookup<string, string> hostnameByListener) =>
    [
        .. from listener in route.Listeners
           from written in route.Hostnames.DefaultIfEmpty("")
           let host = HostPatterns.Intersect(written, hostnameByListener[listener].FirstOrDefault(""))
           where host is not null
           select (listener, host),
    ];

    /// <summary>The first half of a Gateway API prefix: /admin, which /admin/ follows.</summary>
    private static bool IsRootOfPrefix(AttachedRoute route, int index) =>
        route.Rules[index].Route?.Match?.Http is { PathExact.Length: > 0 } exact
        && route.Rules.ElementAtOrDefault(index + 1)?.Route?.Match?.Http?.PathPrefix == $"{exact.PathExact}/";

    /// <summary>Whether the open rule takes the restricted one's requests by accident, as far as their other conditions go.</summary>
    private static bool Competes(ProbedRule open, ProbedRule restricted)
    {
        // Before a fixed refusal, a rule with conditions says who is allowed. So does a rule for some of the methods.
        var (own, theirs) = (open.Match, restricted.Match);
        var isException = (open.IsConditional && !restricted.ChecksClients)
            || (!own.Methods.IsEmpty && !own.Methods.Intersect(theirs.Methods).Any());
        var hasOtherValue = own.Header.Any(one => theirs.Header.Any(
            other => one.Name.Equals(other.Name, StringComparison.OrdinalIgnoreCase) && one != other));
        return open.IsWeakerThan(restricted) && !isException && !hasOtherValue;
    }

    private IEnumerable<SettingWarning> InRouter(ServiceRouter router)
    {
        var rules = router.Routes.Select(route => new ProbedRule(route, edge: null, splits: [])).ToList();
        return
            from rule in rules.Index()
            where rule.Item.IsRestricted
            let problem = FindShadow(rule.Item, rules[..rule.Index])
            where problem is not null
            select new SettingWarning($"Routes[{rule.Index}]", $"{problem}; move it above that rule");
    }

    private IEnumerable<SettingWarning> InGateway(AttachedRoute route, IConfigEntrySet entries)
    {
        var hostnames = entries.OfKind(AttachedListeners.KindWord).Cast<AttachedListeners>().Where(entry => entry.Parent == route.Parent)
            .SelectMany(entry => entry.Listeners).ToLookup(listener => listener.Name, listener => listener.Hostname);
        var siblings = entries.OfKind(AttachedRoute.KindWord).Cast<AttachedRoute>()
            .Where(other => other.Parent == route.Parent && other.Name != route.Name).Append(route)
            .OrderBy(other => other.Order, StringComparer.Ordinal).ThenBy(other => other.Name, StringComparer.Ordinal)
            .Select(other => (Route: other, Hosts: HostsOf(other, hostnames))).ToList();
        foreach (var place in HostsOf(route, hostnames))
        {
            var table = TableOf(siblings.Where(other => other.Hosts.Contains(place)).Select(other => other.Route));

            // The routes of a more specific host come first. They are another site, unless they lead to the same app.
            var narrower = TableOf(siblings.Where(other => other.Hosts.Exists(IsNarrower)).Select(other => other.Route));
            var rules = table.ConvertAll(row => row.Rule);
            foreach (var (position, (owner, index, rule)) in table.Index())
            {
                if (!ReferenceEquals(owner, route) || !rule.ChecksClients || IsRootOfPrefix(route, index))
                    continue;

                var ofSameApp = narrower.Select(row => row.Rule).Where(rule.SharesBackendWith).ToList();
                var shadow = FindShadow(rule, rules[..position]) ?? FindShadow(rule, ofSameApp);
                var problem = shadow is null ? FindDetour(rule, rules) : $"{shadow}; restrict that rule too, or rank this one above it";
                if (problem is not null)
                    yield return new SettingWarning($"Rules[{index}]", problem);
            }

            bool IsNarrower((string Listener, string Host) other) =>
                other.Listener == place.Listener && HostPatterns.Wider(other.Host).Contains(place.Host);
        }
    }

    /// <summary>In the order in which a gateway tries the rules.</summary>
    private List<(AttachedRoute Owner, int Index, ProbedRule Rule)> TableOf(IEnumerable<AttachedRoute> routes)
    {
        var rows =
            from route in routes
            from rule in route.Rules.Index()
            orderby rule.Item.Precedence descending
            select (route, rule.Index, Probed.GetValue(rule.Item, item => new ProbedRule(item.Route ?? new(), item.Edge, item.Splits)));
        var table = rows.ToList();
        Spend(table.Count * StepsOfRow);
        return table;
    }

    /// <param name="earlier">The rules that are tried before the restricted one.</param>
    private string? FindShadow(ProbedRule restricted, List<ProbedRule> earlier)
    {
        foreach (var open in earlier.Where(rule => Competes(rule, restricted)))
        {
            var isFromOutside = !Matches(restricted, open.Example);
            string[] paths = isFromOutside ? [restricted.Example, restricted.Example + open.Example] : [restricted.Example];
            if (Array.Find(paths, path => Matches(restricted, path) && Takes(open, path, earlier)) is { } proof)
            {
                var kind = open.IsOpen ? "open" : "less restricted";
                return $"restricts {restricted.WrittenPath}, but the {kind} rule for {open.WrittenPath} is tried first "
                    + $"and takes requests such as {DisplayText.Of(proof)}";
            }
        }

        return null;
    }

    private string? FindDetour(ProbedRule restricted, List<ProbedRule> rules)
    {
        if (!restricted.Forwards || restricted.Rewrite(restricted.Example) is not { } received)
            return null;

        var tails = Enumerable.Range(0, received.Length).Where(at => received[at] == '/').Select(at => received[at..]).ToList();
        foreach (var open in rules.Where(rule => rule.IsOpen && Competes(rule, restricted) && rule.SharesBackendWith(restricted)))
        {
            var directory = open.Example[..open.Example.LastIndexOf('/')];

            // A rule for some methods leaves its own paths open to the others on purpose.
            var paths = tails.Select(tail => directory + tail)
                .Where(path => restricted.Match.Methods.IsEmpty || !Matches(restricted, path));
            if (paths.FirstOrDefault(path => Takes(open, path, rules) && Rewrite(open, path) == received) is { } proof)
            {
                return $"restricts {restricted.WrittenPath}, but the open rule for {open.WrittenPath} gives the same app the same path "
                    + $"for requests such as {DisplayText.Of(proof)}; restrict that rule too";
            }
        }

        return null;
    }

    /// <summary>Whether the rule matches the path, and no rule before it takes all such requests.</summary>
    private bool Takes(ProbedRule rule, string path, List<ProbedRule> rules) =>
        Matches(rule, path) && !rules.TakeWhile(other => other != rule).Any(other => !other.IsConditional && Matches(other, path));

    private bool Matches(ProbedRule rule, string path)
    {
        Spend(1);
        return rule.Matches(path, ref _steps);
    }

    private string? Rewrite(ProbedRule rule, string path)
    {
        Spend(StepsOfRewrite);
        return rule.Rewrite(path);
    }

    private void Spend(long steps)
    {
        _steps -= steps;
        if (_steps < 0)
            throw new RegexMatchTimeoutException();
    }
}
