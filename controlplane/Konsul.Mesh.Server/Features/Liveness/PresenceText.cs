using System.Text;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Liveness;

/// <summary>The full list that 0.1.0 servers exchange: one line per key, after a blank line that tells it from no response.</summary>
internal static class PresenceText
{
    /// <summary>Cannot occur in a name or ID.</summary>
    private const char Separator = '\t';

    public static byte[] Encode(PresenceUpdate full) =>
        Encoding.UTF8.GetBytes(string.Concat(full.Added.Select(key => $"{key.Node}{Separator}{key.Id}\n").Prepend("\n")));

    /// <returns>Null if the response is not text.</returns>
    public static PresenceUpdate? Decode(ReadOnlySpan<byte> response) => response is not [(byte)'\n', ..] ? null : new()
    {
        Full = true,
        Added =
        {
            Encoding.UTF8.GetString(response).Split('\n').Select(line => line.Split(Separator)).Where(parts => parts.Length == 2)
                .Select(parts => new PresenceKey { Node = parts[0], Id = parts[1] }),
        },
    };
}
