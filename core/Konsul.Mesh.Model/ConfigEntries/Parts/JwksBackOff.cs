using System.Text.Json.Serialization;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>The backoff between JWKS fetch attempts.</summary>
public sealed record JwksBackOff
{
    /// <summary>Sets the pause after the first failure.</summary>
    /// <field default="`1s`"/>
    [JsonConverter(typeof(NanosecondsConverter))]
    public TimeSpan BaseInterval { get; init; }

    /// <summary>Limits the pause as it grows. It must not be less than <c>BaseInterval</c>.</summary>
    /// <field default="`1m`"/>
    [JsonConverter(typeof(NanosecondsConverter))]
    public TimeSpan MaxInterval { get; init; }
}
