using System.Text.Json;

namespace Konsul.Mesh.Api.Json;

/// <summary>Reads an object as compact JSON, for values that are stored uninterpreted.</summary>
public sealed class RawObjectConverter : FieldConverter<string>
{
    public override void Rewrite(ref Utf8JsonReader reader, Utf8JsonWriter writer, FieldPath path) =>
        writer.WriteStringValue(JsonValues.Raw(ref reader, path));

    protected override string Read(ref Utf8JsonReader reader, FieldPath path) => reader.GetString()!;
}
