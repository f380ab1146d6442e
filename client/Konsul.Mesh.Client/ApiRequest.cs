namespace Konsul.Mesh.Client;

/// <summary>An escaped path and query, and the datacenter if it is not the client's.</summary>
internal sealed record ApiRequest(string Path, string Query = "", string? Datacenter = null)
{
    public static ApiRequest ForKey(string key)
    {
        ArgumentException.ThrowIfNullOrEmpty(key?.TrimStart('/'), nameof(key));
        return new($"/v1/kv/{string.Join('/', key.TrimStart('/').Split('/').Select(Escape))}");
    }

    public static ApiRequest ForSecret(string path) => new($"/v1/secret/data/{string.Join('/', path.Split('/').Select(Escape))}");

    /// <summary>URLs cannot carry dot segments: even escaped, they would address another path.</summary>
    public static string Escape(string segment) => segment is "." or ".."
        ? throw new ArgumentException($"\"{segment}\" cannot be a name or a segment of a key.")
        : Uri.EscapeDataString(segment);

    public ApiRequest With(string parameter) => this with { Query = Query.Length == 0 ? parameter : $"{Query}&{parameter}" };
}
