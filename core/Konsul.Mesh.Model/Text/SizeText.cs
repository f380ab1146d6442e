using System.Globalization;

namespace Konsul.Mesh.Model.Text;

/// <summary>A number of bytes, for a message.</summary>
public static class SizeText
{
    public const long MiB = 1 << 20;

    public static string Of(long bytes) => bytes switch
    {
        < MiB => string.Create(CultureInfo.InvariantCulture, $"{Math.Ceiling(bytes / 1024.0)} KiB"),
        < 100 * MiB => string.Create(CultureInfo.InvariantCulture, $"{(double)bytes / MiB:0.#} MiB"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{(double)bytes / MiB:0} MiB"),
    };
}
