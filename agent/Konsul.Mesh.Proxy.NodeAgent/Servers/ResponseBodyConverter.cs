using System.Text.Json;
using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Http;

namespace Konsul.Mesh.Proxy.NodeAgent.Servers;

/// <summary>The plain content in base64, written in segments so that a large one needs no buffer of its size.</summary>
internal sealed class ResponseBodyConverter : JsonConverter<ResponseBody>
{
    public override ResponseBody Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        var plain = reader.TryGetBytesFromBase64(out var bytes) ? bytes : throw new JsonException("A body is not base64.");
        return plain.Length < BodyCompression.Threshold ? ResponseBody.Of(plain) : ResponseBody.Compress(plain);
    }

    public override void Write(Utf8JsonWriter writer, ResponseBody value, JsonSerializerOptions options)
    {
        foreach (var segment in value.Segments())
        {
            writer.WriteBase64StringSegment(segment.Span, isFinalSegment: false);
        }

        writer.WriteBase64StringSegment([], isFinalSegment: true);
    }
}
