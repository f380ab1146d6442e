using System.Globalization;

namespace Konsul.Mesh.Model.Text;

/// <summary>A number of bytes, for a message.</summary>
public static class SizeText
{
    public const long MiB = 1 << 20;

    public static string Of(long bytes) =>
        ((double)bytes / MiB).ToString(bytes < 10 * MiB ? "0.#' MiB'" : "0' MiB'", CultureInfo.InvariantCulture);
}
