using System.Globalization;
using System.Net;
using System.Text.Json;

namespace Konsul.Mesh.Client;

/// <summary>A successful response or a 404.</summary>
internal sealed class ApiResponse(ApiRequest request, HttpResponseMessage message, byte[] body)
{
    public bool IsFound { get; } = message.StatusCode != HttpStatusCode.NotFound;

    public ulong Index { get; } = ulong.TryParse(Header(message, "X-Consul-Index"), CultureInfo.InvariantCulture, out var n) ? n : 0;

    /// <summary>Only an absent key or secret is a 404 with an index. Any other, such as a reverse proxy's, says nothing of it.</summary>
    public bool IsAbsent => !IsFound && Index > 0;

    public bool IsStale { get; } = Header(message, "X-Konsul-Stale") == "true";

    public string[] MissingDatacenters { get; } = Header(message, "X-Konsul-Missing-Datacenters")?.Split(',') ?? [];

    private bool IsFiltered { get; } = Header(message, "X-Consul-Results-Filtered-By-ACLs") == "true";

    public T Read<T>(Func<JsonElement, T> read)
    {
        try
        {
            return read(JsonElement.Parse(body));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            throw new KonsulException($"The response to {request.Path} is not a valid Konsul API response.", null, e);
        }
    }

    /// <summary>ACLs filter lists silently, so one that they have emptied is reported as a refusal.</summary>
    public List<T> ReadList<T>(Func<JsonElement, T> read, string permission)
    {
        var items = IsAbsent ? [] : Read(list => list.EnumerateArray().Select(read).ToList());
        return items.Count == 0 && IsFiltered
            ? throw new KonsulException($"ACLs hide all of {request.Path}. The token needs {permission}.", HttpStatusCode.Forbidden)
            : items;
    }

    private static string? Header(HttpResponseMessage message, string name) =>
        message.Headers.TryGetValues(name, out var values) ? values.First() : null;
}
