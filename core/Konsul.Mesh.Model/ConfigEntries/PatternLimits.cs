using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>Charges every pattern and filter of one write to a <see cref="RegexBudget"/>, before validation compiles them.</summary>
internal sealed class PatternLimits(RegexBudget? budget = null)
{
    private readonly RegexBudget _budget = budget ?? new();

    public void Entry(ConfigEntry entry)
    {
        foreach (var (path, pattern) in ExternalCheckReader.Of(entry).SelectMany(check => check.Patterns))
        {
            Pattern(path, pattern);
        }

        switch (entry)
        {
            case ServiceRouter router:
                Each("Routes", router.Routes, Route);
                break;
            case AttachedRoute attached:
                Each("Rules", attached.Rules, (at, rule) => Route($"{at}.Route", rule.Route));
                break;
            case ServiceIntentions intentions:
                Each("Sources", intentions.Sources, (at, source) => Permissions($"{at}.Permissions", source.Permissions));
                break;
            case RateLimit limit:
                Each("Limits", limit.Limits, (at, rule) => Request($"{at}.Match", rule.Match?.PathRegex ?? "", rule.Match?.Header ?? []));
                break;
            case ServiceDefaults { RateLimits.InstanceLevel: { } instance }:
                Each("RateLimits.InstanceLevel.Routes", instance.Routes, (at, route) => Request(at, route.PathRegex, []));
                break;
            case ServiceResolver resolver:
                foreach (var (name, subset) in resolver.Subsets)
                {
                    ResolverRules.Filter(name, subset.Filter, _budget);
                }

                break;
        }
    }

    public void Permissions(string path, ImmutableArray<IntentionPermission> permissions) =>
        Each(path, permissions, (at, p) => Request($"{at}.HTTP", p.Http?.PathRegex ?? "", p.Http?.Header ?? []));

    public void Pattern(string path, string pattern)
    {
        try
        {
            if (pattern.Length > 0)
            {
                _budget.Compile(pattern);
            }
        }
        catch (FormatException e)
        {
            throw new ConfigEntryException(path, $"{path} {e.Message}");
        }
    }

    private static void Each<T>(string path, ImmutableArray<T> items, Action<string, T> check)
    {
        foreach (var (i, item) in items.Index())
        {
            check($"{path}[{i}]", item);
        }
    }

    private void Request(string path, string pathRegex, ImmutableArray<HeaderMatch> headers)
    {
        Pattern($"{path}.PathRegex", pathRegex);
        Each($"{path}.Header", headers, (at, header) => Pattern($"{at}.Regex", header.Regex));
    }

    private void Route(string path, ServiceRoute? route)
    {
        if (route?.Match?.Http is { } match)
        {
            Request($"{path}.Match.HTTP", match.PathRegex, match.Header);
            Each($"{path}.Match.HTTP.QueryParam", match.QueryParam, (at, query) => Pattern($"{at}.Regex", query.Regex));
        }
    }
}
