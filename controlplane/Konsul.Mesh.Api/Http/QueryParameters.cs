using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Api.Http;

/// <summary>The query string. Names are exact; a flag counts by its presence, whatever its value, so <c>?recurse=false</c> recurses.</summary>
public sealed class QueryParameters
{
    private readonly List<KeyValuePair<string, string>> _pairs = [];

    public static QueryParameters Empty { get; } = new();

    public static QueryParameters Parse(string query)
    {
        if (query.Length == 0)
            return Empty;

        var parameters = new QueryParameters();
        foreach (var range in query.AsSpan().Split('&'))
        {
            var pair = query.AsSpan()[range];
            if (pair.IsEmpty)
                continue;
            var equals = pair.IndexOf('=');
            var name = RequestTarget.Decode(equals < 0 ? pair : pair[..equals], plusIsSpace: true, printable: false);
            var value = equals < 0 ? "" : RequestTarget.Decode(pair[(equals + 1)..], plusIsSpace: true, printable: false);
            if (name is null || value is null)
                throw ApiException.BadRequest("Invalid query string: malformed percent-encoding or invalid UTF-8");
            parameters._pairs.Add(new(name, value));
        }

        return parameters;
    }

    public bool Has(string name) => _pairs.Exists(p => p.Key == name);

    /// <summary>The first value, empty when absent.</summary>
    public string Value(string name)
    {
        foreach (var (key, value) in _pairs)
        {
            if (key == name)
                return value;
        }

        return "";
    }

    /// <summary>The query string without index, wait and token, for use as a cache key.</summary>
    public string CacheKey() =>
        string.Join('&', _pairs.Where(p => p.Key is not ("index" or "wait" or "token")).Select(p => $"{p.Key}={p.Value}"));

    public IEnumerable<string> Values(string name) => _pairs.Where(p => p.Key == name).Select(p => p.Value);
}
