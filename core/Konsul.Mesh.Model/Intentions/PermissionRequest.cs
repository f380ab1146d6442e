namespace Konsul.Mesh.Model.Intentions;

/// <summary>
/// A request as permissions look at it: in every form in which an app may read it. Apps disagree about escapes in a path, about which of several
/// headers of one name counts, and many take '_' in a header's name for '-'.
/// </summary>
/// <param name="method">As sent.</param>
/// <param name="paths">The path in normal form first, then other readings of it; without the query.</param>
public sealed class PermissionRequest(string method, params IReadOnlyList<string> paths)
{
    private static readonly List<string?> Absent = [null];
    private Dictionary<string, List<string?>>? _headers;

    /// <summary>Calls <see cref="AddHeader"/> for every header, the first time that a permission asks for one.</summary>
    public Action<PermissionRequest>? LoadHeaders { get; init; }

    /// <summary>What the request has of a provider of tokens, by its name.</summary>
    public Func<string, TokenReading> Tokens { get; init; } = static _ => default;

    public string Method => method;

    public IReadOnlyList<string> Paths => paths;

    public void AddHeader(string name, string value)
    {
        if (!(_headers ??= new(HeaderName.Comparer)).TryGetValue(name, out var values))
        {
            _headers[name] = [value];
            return;
        }

        // Several lines are also read as one list (RFC 9110 section 5.3), which stands last.
        if (values.Count > 1)
        {
            values.RemoveAt(values.Count - 1);
        }

        values.Add(value);
        values.Add(string.Join(",", values));
    }

    /// <summary>Every value that an app may take for the header's; one null when there is none.</summary>
    internal IReadOnlyList<string?> Header(string name)
    {
        if (_headers is null)
        {
            _headers = new(HeaderName.Comparer);
            LoadHeaders?.Invoke(this);
        }

        return _headers.GetValueOrDefault(name) ?? Absent;
    }

    /// <summary>The members of a header that some read as a list.</summary>
    internal IEnumerable<string> Members(string name) =>
        Header(name).Where(v => v?.Contains(',') is true).SelectMany(v => v!.Split(',', StringSplitOptions.TrimEntries));
}
