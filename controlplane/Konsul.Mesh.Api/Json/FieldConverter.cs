using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Api.Json;

/// <summary>
/// Reads a field of a request whose values are restricted or have a form of their own. It sees each value twice: first while the body is
/// rewritten, when a fault can be reported with the field's full name, and then when the generated reader fills the object.
/// </summary>
public abstract class FieldConverter<T> : JsonConverter<T>, IFieldConverter
{
    /// <summary>The second reading cannot fail, so it needs no path.</summary>
    private static readonly FieldPath NoPath = new();

    /// <summary>Checks the value and copies it.</summary>
    public virtual void Rewrite(ref Utf8JsonReader reader, Utf8JsonWriter writer, FieldPath path)
    {
        var copy = reader;
        Read(ref copy, path);
        var isNumber = reader.TokenType == JsonTokenType.Number;
        var json = isNumber ? reader.ValueSpan : JsonMarshal.GetRawUtf8Value(JsonElement.ParseValue(ref reader));
        writer.WriteRawValue(json, skipInputValidation: true);
    }

    public sealed override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => Read(ref reader, NoPath);

    public sealed override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
        throw new NotSupportedException("The type of a request is only read");

    /// <exception cref="DecodeException">The field does not take this value.</exception>
    protected abstract T Read(ref Utf8JsonReader reader, FieldPath path);
}

/// <summary>A <see cref="FieldConverter{T}"/> of any type.</summary>
internal interface IFieldConverter
{
    void Rewrite(ref Utf8JsonReader reader, Utf8JsonWriter writer, FieldPath path);
}
