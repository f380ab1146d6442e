using System.Collections.Immutable;

namespace Konsul.Mesh.Model.Acl;

/// <summary>
/// The rules for one resource in every namespace. For a given name, the most specific block with a matching rule decides: the
/// namespace's own, then namespace prefixes from longest to shortest. Top-level rules are the default namespace's own. Top-level key
/// and session rules also apply in other namespaces, after all blocks, as they did in 0.1.0.
/// </summary>
internal sealed class NamespaceRules
{
    /// <summary>Namespace names come from requests, so the cache needs a limit.</summary>
    private const int MaxCached = 1024;

    private readonly AclResource _resource;
    private readonly AclRule[] _rules;
    private readonly AclLevel _otherwise;
    private readonly NameRules _default;
    private ImmutableDictionary<string, NameRules> _compiled = ImmutableDictionary<string, NameRules>.Empty;
    private NameRules[]? _distinct;

    public NamespaceRules(AclResource resource, IEnumerable<AclRule> rules, AclLevel otherwise)
    {
        (_resource, _rules, _otherwise) = (resource, [.. rules], otherwise);
        _default = Compile(Names.DefaultNamespace);
    }

    /// <summary>The rules of one example from every set of namespaces that the blocks tell apart.</summary>
    public IReadOnlyList<NameRules> Distinct => _distinct ??=
    [
        _default,
        .. _rules.Select(r => r.Scope).OfType<AclScope>().Select(s => s.IsPrefix ? s.Namespace + "*" : s.Namespace)
            .Append("*").Distinct().Select(In),
    ];

    public NameRules In(string ns) =>
        NamespacedKey.IsDefault(ns) ? _default
        : _compiled.TryGetValue(ns, out var known) ? known
        : _compiled.Count < MaxCached ? ImmutableInterlocked.GetOrAdd(ref _compiled, ns, Compile(ns))
        : Compile(ns);

    private static bool Shadows(AclRule specific, AclRule general) => specific.IsPrefix
        ? general.Name.StartsWith(specific.Name, StringComparison.Ordinal)
        : !general.IsPrefix && general.Name == specific.Name;

    private NameRules Compile(string ns)
    {
        var own = _rules.Where(r => r.Scope == new AclScope(ns, IsPrefix: false)).ToList();
        var topLevel = _rules.Where(r => r.Scope is null).ToList();
        List<AclRule> inherited = [], global = [];
        if (ns == Names.DefaultNamespace)
        {
            own.AddRange(topLevel.Where(r => !r.IsGlobal));
            global.AddRange(topLevel.Where(r => r.IsGlobal));
        }
        else if (_resource == AclResource.Key)
        {
            // Top-level key rules match the stored name, which starts with the namespace.
            var head = NamespacedKey.Of(ns, "");
            own.AddRange(topLevel.Where(r => r.Name.StartsWith(head, StringComparison.Ordinal))
                .Select(r => r with { Name = r.Name[head.Length..] }));
            var level = new NameRules(topLevel.Where(r => r.IsPrefix), _otherwise).Of(head);
            inherited.Add(new AclRule(_resource, "", IsPrefix: true, level));
        }
        else if (_resource == AclResource.Session)
        {
            inherited = topLevel;
        }
        else
        {
            global.AddRange(topLevel.Where(r => r.IsGlobal));
        }

        IEnumerable<IEnumerable<AclRule>> prefixes = _rules.Where(r => r.Scope is { IsPrefix: true } scope && scope.Matches(ns))
            .GroupBy(r => r.Scope!.Value.Namespace.Length).OrderByDescending(block => block.Key);
        foreach (var block in prefixes.Append(inherited))
            own.AddRange(block.Where(general => !own.Exists(specific => Shadows(specific, general))).ToList());
        return new NameRules(own.Concat(global), _otherwise);
    }
}
