using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Konsul.Mesh.Contracts.Json;

/// <summary>Writes RFC 3339 times in UTC with a <c>Z</c> and without trailing zeros, as Consul's routes do.</summary>
internal sealed class UtcTimeConverter : JsonConverter<DateTimeOffset>
{
    private const string Format = "yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'";

    public override DateTimeOffset Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.GetDateTimeOffset();

    public override void Write(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.ToUniversalTime().ToString(Format, CultureInfo.InvariantCulture));
}
