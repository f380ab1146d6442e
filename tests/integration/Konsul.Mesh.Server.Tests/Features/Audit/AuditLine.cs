using System.Text.Json;

namespace Konsul.Mesh.Server.Tests.Features.Audit;

internal sealed record AuditLine(JsonElement Json)
{
    public string[] Resources => [.. Json.GetProperty("resources").EnumerateArray().Select(r => r.GetString()!)];

    /// <summary>The field at a dotted path; null if it is absent.</summary>
    public string? this[string path] => path.Split('.')
        .Aggregate((JsonElement?)Json, (at, name) => at is { } parent && parent.TryGetProperty(name, out var child) ? child : null)
        ?.ToString();
}
