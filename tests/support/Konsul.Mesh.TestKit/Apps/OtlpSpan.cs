namespace Konsul.Mesh.TestKit.Apps;

/// <summary>A span as a collector decodes it. IDs are hexadecimal, and empty if absent.</summary>
/// <param name="Kind">"server", "client", or the number of another kind.</param>
/// <param name="Attributes">Those of the span and of its resource.</param>
public sealed record OtlpSpan(
    string TraceId, string SpanId, string ParentSpanId, string TraceState, string Name, string Kind, bool IsError,
    IReadOnlyDictionary<string, string> Attributes)
{
    public string? this[string attribute] => Attributes.GetValueOrDefault(attribute);
}
