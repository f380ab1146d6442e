using System.Text.Json;
using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>A string in a request that a message never quotes, even if it has the wrong type.</summary>
[JsonConverter(typeof(Converter))]
internal sealed class SecretText(string text)
{
    public string Text { get; } = text;

    internal sealed class Converter : FieldConverter<SecretText>
    {
        protected override SecretText Read(ref Utf8JsonReader reader, FieldPath path) => reader.TokenType == JsonTokenType.String
            ? new(reader.GetString()!)
            : throw new DecodeException($"field \"{path}\" must be a string");
    }
}
