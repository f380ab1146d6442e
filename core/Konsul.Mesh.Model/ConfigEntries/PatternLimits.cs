using System.Collections.Immutable;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>Charges every pattern and filter of one write to a <see cref="RegexBudget"/>, before validation compiles them.</summary>
internal sealed class PatternLimits(RegexBudget? budget = null)
{
    private readonly RegexBudget _budget = budget ?? new();

    public void Entry(ConfigEntry entry)
    {
        foreach (var (path, pattern) in EntryPatterns.OfFields(entry))
        {
            Pattern(path, pattern);
        }

        foreach (var (name, subset) in (entry as ServiceResolver)?.Subsets.AsEnumerable() ?? [])
        {
            ResolverRules.Filter(name, subset.Filter, _budget);
        }
    }

    public void Permissions(string path, ImmutableArray<IntentionPermission> permissions)
    {
        foreach (var (field, pattern) in EntryPatterns.OfPermissions(path, permissions))
        {
            Pattern(field, pattern);
        }
    }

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
}
