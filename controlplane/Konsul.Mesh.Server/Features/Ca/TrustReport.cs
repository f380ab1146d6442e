using System.Text.Json;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>A server's CA state, as reported to its peers. Property names are the JSON field names.</summary>
/// <param name="Index">The index of the roots in use on the server.</param>
/// <param name="Proxies">The number of proxies connected to it.</param>
/// <param name="Behind">How many of them have not acknowledged its trust bundle.</param>
internal sealed record TrustReport(ulong Index, int Proxies, int Behind)
{
    public byte[] ToJson()
    {
        using var json = new MemoryStream();
        using (var writer = new Utf8JsonWriter(json))
        {
            writer.WriteStartObject();
            writer.WriteNumber(nameof(Index), Index);
            writer.WriteNumber(nameof(Proxies), Proxies);
            writer.WriteNumber(nameof(Behind), Behind);
            writer.WriteEndObject();
        }

        return json.ToArray();
    }

    /// <summary>Null for malformed input.</summary>
    public static TrustReport? TryRead(ReadOnlyMemory<byte> json)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            var root = document.RootElement;
            return new TrustReport(
                root.GetProperty(nameof(Index)).GetUInt64(),
                root.GetProperty(nameof(Proxies)).GetInt32(),
                root.GetProperty(nameof(Behind)).GetInt32());
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            return null;
        }
    }
}
