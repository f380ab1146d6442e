using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Proxy.Core.HttpRules;

namespace Konsul.Mesh.Proxy.Core.Routing;

/// <summary>Edits of headers: remove, then set, then add.</summary>
internal sealed class HeaderStep
{
    /// <summary>They change how a proxy handles the message, which the fast path has decided before it edits.</summary>
    private static readonly HashSet<string> Significant = new(StringComparer.OrdinalIgnoreCase)
    {
        "content-type", "date", "expect", "grpc-status",
    };

    private readonly string[] _remove;
    private readonly KeyValuePair<string, string>[] _set;
    private readonly KeyValuePair<string, string>[] _add;

    private HeaderStep(HeaderModifiers edits)
    {
        _remove = [.. edits.Remove.Where(HeaderModifiers.IsEditable)];
        _set = [.. edits.Set.Where(e => HeaderModifiers.IsEditable(e.Key))];
        _add = [.. edits.Add.Where(e => HeaderModifiers.IsEditable(e.Key))];
        IsVerbatim = _remove.Concat(_set.Concat(_add).Select(e => e.Key))
                .All(name => HttpSyntax.IsToken(name) && !Significant.Contains(name) && !HeaderRules.IsHopByHop(name))
            && _set.Concat(_add).All(e => e.Value is [not ' ', ..] and [.., not ' ']
                && !e.Value.AsSpan().ContainsAnyExceptInRange(' ', '~'))
            && !_remove.Concat(_add.Select(e => e.Key)).Contains("host", StringComparer.OrdinalIgnoreCase)
            && !_add.Select(e => e.Key).Contains("cookie", StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>Whether the edited lines can go to the next hop as they are, as the fast path needs.</summary>
    public bool IsVerbatim { get; }

    /// <summary>Equal for steps that make the same edits.</summary>
    public string Fingerprint => field ??=
        string.Join('\n', [.. _remove, .. _set.Select(e => $"{e.Key}={e.Value}"), .. _add.Select(e => $"{e.Key}:{e.Value}")]);

    /// <summary>Null for edits that change nothing.</summary>
    public static HeaderStep? Of(HeaderModifiers? edits) =>
        edits is not null && new HeaderStep(edits) is var step && step._remove.Length + step._set.Length + step._add.Length > 0 ? step : null;

    public void Apply(IHeaderEditor headers)
    {
        foreach (var name in _remove)
        {
            headers.Remove(name);
        }

        foreach (var (name, value) in _set)
        {
            headers.Remove(name);
            headers.Append(name, value);
        }

        foreach (var (name, value) in _add)
        {
            headers.Append(name, value);
        }
    }
}
