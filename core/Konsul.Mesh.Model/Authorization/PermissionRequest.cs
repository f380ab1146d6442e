using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Authorization;

/// <summary>
/// A request in every form that an app might interpret it. Apps differ on path escapes and repeated headers, and many treat '_' in a header
/// name as '-'.
/// </summary>
/// <param name="method">As sent.</param>
/// <param name="paths">The path in normal form first, then other readings of it; without the query.</param>
public sealed class PermissionRequest(string method, params IReadOnlyList<string> paths)
{
    private static readonly List<string?> Absent = [null];
    private Dictionary<string, List<string?>>? _headers;

    /// <summary>Calls <see cref="AddHeader"/> for every header, the first time that a permission asks for one.</summary>
    public Action<PermissionRequest>? LoadHeaders { get; init; }

    /// <summary>Looks up the request's JWT by provider name.</summary>
    public Func<string, TokenReading> Tokens { get; init; } = static _ => default;

    public string Scheme { get; init; } = "http";

    /// <summary>With its question mark; empty if there is none.</summary>
    public string Query { get; init; } = "";

    public string Method => method;

    public IReadOnlyList<string> Paths => paths;

    /// <summary>The readings from which <see cref="Paths"/> were decoded.</summary>
    internal IReadOnlyList<PathReading> Readings => field ??= [.. PathReadings.Escaped(paths[0]).Select(path => new PathReading(path))];

    public void AddHeader(string name, string value)
    {
        if (!(_headers ??= new(HeaderName.Comparer)).TryGetValue(name, out var values))
        {
            _headers[name] = [value];
            return;
        }

        // Repeated headers are also read as one list (RFC 9110 section 5.3), stored last.
        if (values.Count > 1)
        {
            values.RemoveAt(values.Count - 1);
        }

        values.Add(value);
        values.Add(string.Join(",", values));
    }

    /// <summary>Every value that an app might use for the header; a single null if it is absent.</summary>
    internal IReadOnlyList<string?> Header(string name)
    {
        if (name is [':', ..])
        {
            return [.. paths.SelectMany(_ => Header("Host"), (p, host) => PseudoHeaders.ValueOf(name, method, Scheme, host, p + Query))];
        }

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
