using System.Text;
using Konsul.Mesh.Model.Chains;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>Finds the first rule that takes a request, trying only those whose path can match.</summary>
internal sealed class RuleIndex
{
    /// <summary>Below this many rules, a scan is faster than the lookups.</summary>
    private const int MinIndexed = 8;

    private readonly RuleModel[] _rules;
    private readonly List<int> _unindexed = [];

    /// <summary>For a path beyond ASCII, of which the keys say nothing.</summary>
    private List<int>? _all;
    private readonly Dictionary<string, List<int>> _byPath = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Bounds the work for a long path.</summary>
    private readonly int _longestKey;

    public RuleIndex(RuleModel[] rules)
    {
        _rules = rules;
        for (var i = 0; i < rules.Length; i++)
        {
            var key = rules.Length < MinIndexed ? "" : rules[i].Matcher.IndexKey;
            (key.Length < 2 ? _unindexed : _byPath[key] = _byPath.GetValueOrDefault(key) ?? []).Add(i);
            _longestKey = Math.Max(_longestKey, key.Length);
        }
    }

    /// <param name="areHeadersFinal">If false, a rule that matches on headers takes the request exactly if it is not fast.</param>
    public RuleModel? Find(IRoutedRequest request, bool areHeadersFinal)
    {
        var best = _rules.Length;
        var remaining = _unindexed;
        if (_byPath.Count > 0 && !Ascii.IsValid(request.Path))
        {
            remaining = _all ??= [.. Enumerable.Range(0, _rules.Length)];
        }
        else if (_byPath.Count > 0)
        {
            var (path, lookup) = (request.Path, _byPath.GetAlternateLookup<ReadOnlySpan<char>>());
            for (var end = Math.Min(path.Length, _longestKey); end > 1; end = path.LastIndexOf('/', end - 2) + 1)
            {
                if (lookup.TryGetValue(path.AsSpan(0, end), out var candidates))
                    best = First(candidates, best, request, areHeadersFinal);
            }
        }

        best = First(remaining, best, request, areHeadersFinal);
        return best < _rules.Length ? _rules[best] : null;
    }

    private int First(List<int> candidates, int before, IRoutedRequest request, bool areHeadersFinal)
    {
        for (var i = 0; i < candidates.Count && candidates[i] < before; i++)
        {
            var rule = _rules[candidates[i]];
            if (!areHeadersFinal && rule.Matcher.UsesHeaders ? !rule.IsFast : rule.Matcher.Matches(request))
                return candidates[i];
        }

        return before;
    }
}
