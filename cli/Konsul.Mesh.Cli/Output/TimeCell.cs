using System.Globalization;

namespace Konsul.Mesh.Cli.Output;

/// <summary>A time as tables show it: in UTC, to the second.</summary>
internal static class TimeCell
{
    /// <returns>Empty for null.</returns>
    public static string Of(DateTimeOffset? time) =>
        time?.ToUniversalTime().ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture) ?? "";
}
