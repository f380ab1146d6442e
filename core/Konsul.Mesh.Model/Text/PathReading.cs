using System.Text.RegularExpressions;

namespace Konsul.Mesh.Model.Text;

/// <summary>One of a path's <see cref="PathReadings"/>, in the forms that rules are compared with. Not thread-safe.</summary>
/// <param name="escaped">From <see cref="PathReadings.Escaped"/>.</param>
internal sealed partial class PathReading(string escaped)
{
    public string Escaped => escaped;

    public string Decoded => field ??= Uri.UnescapeDataString(escaped);

    /// <summary>Decoded apart from <c>%2F</c>, <c>%5C</c>, <c>%3B</c> and <c>%25</c>, as by an app that first finds the segments.</summary>
    public string DecodedWithinSegments => field ??= Uri.UnescapeDataString(StartOfStructuralEscape().Replace(escaped, "%25"));

    [GeneratedRegex("%(?=2[Ff]|5[Cc]|3[Bb]|25)")]
    private static partial Regex StartOfStructuralEscape();
}
