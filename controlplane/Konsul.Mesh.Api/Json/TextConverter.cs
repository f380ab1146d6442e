using System.Text.Json;

namespace Konsul.Mesh.Api.Json;

/// <summary>Reads a field whose value is a string, such as one of a few words.</summary>
/// <param name="parse">Converts the text, or throws an error that names the field.</param>
public abstract class TextConverter<T>(Func<string, FieldPath, T> parse) : FieldConverter<T>
{
    public override void Rewrite(ref Utf8JsonReader reader, Utf8JsonWriter writer, FieldPath path)
    {
        var text = JsonValues.String(ref reader, path);
        parse(text, path);
        writer.WriteStringValue(text);
    }

    protected override T Read(ref Utf8JsonReader reader, FieldPath path) => parse(reader.GetString()!, path);
}
