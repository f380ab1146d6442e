using System.Text;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>Truncates check output.</summary>
public static class CheckOutput
{
    public const int DefaultMaxBytes = 4096;

    /// <param name="maxBytes">0 for the default, which is also the maximum because output is replicated.</param>
    public static string Truncate(string text, int maxBytes)
    {
        var limit = maxBytes is > 0 and < DefaultMaxBytes ? maxBytes : DefaultMaxBytes;
        if (Encoding.UTF8.GetByteCount(text) <= limit)
            return text;

        Span<byte> bytes = stackalloc byte[DefaultMaxBytes];
        Encoding.UTF8.GetEncoder().Convert(text, bytes[..limit], flush: false, out _, out var used, out _);
        return Encoding.UTF8.GetString(bytes[..used]);
    }
}
