using System.Buffers;

namespace Konsul.Mesh.Model.Text;

/// <summary>
/// The ways in which apps read a normalized path. No single one is the loosest: nginx reads <c>/a/b%5Cc/..%2F..%2Fx</c> as <c>/x</c>, and
/// an app that takes a backslash for a slash reads it as <c>/a/x</c>. So each step below is both taken and skipped.
/// </summary>
public static class PathReadings
{
    /// <summary>Bounds the work for one request. A list that is longer is incomplete, and its path could mean anything.</summary>
    public const int Limit = 32;

    private static readonly SearchValues<char> EscapeOrParameter = SearchValues.Create("%;");

    /// <summary>In the order in which servers take them. Tomcat drops parameters before it decodes, and others after.</summary>
    private static readonly Func<string, string>[] Steps =
        [DropAuthority, DropParameters, DecodeDelimiters, ReplaceBackslashes, DropParameters, MergeSlashes, RemoveDotSegments];

    /// <summary>Whether every app reads the path as it is written.</summary>
    public static bool IsPlain(string path) =>
        !path.AsSpan().ContainsAny(EscapeOrParameter) && !path.Contains("//", StringComparison.Ordinal);

    /// <summary>Whether every app finds the same segments in the path, which may still have an escape such as <c>%20</c>.</summary>
    public static bool IsUnambiguous(string path) => Steps.All(step => step(path) == path);

    /// <summary>Whether some app may find a segment <c>.</c> or <c>..</c> in the path, as in <c>/a/..%2Fb</c>.</summary>
    public static bool MayHaveDotSegment(string path)
    {
        var readings = Escaped(path);
        return readings.Count > Limit || readings.Any(RequestPath.HasDotSegment);
    }

    /// <summary>The path itself, then the others that it may be read as. Escapes that do not delimit segments stay.</summary>
    public static IReadOnlyList<string> Escaped(string path)
    {
        if (IsPlain(path))
        {
            return [path];
        }

        List<string> readings = [path];
        foreach (var step in Steps.TakeWhile(_ => readings.Count <= Limit))
        {
            readings = [.. readings.Union(readings.Select(step), StringComparer.Ordinal)];
        }

        return readings;
    }

    /// <summary>The path itself, then each of its readings with every escape decoded.</summary>
    public static IReadOnlyList<string> Decoded(string path)
    {
        if (IsPlain(path))
        {
            return [path];
        }

        var escaped = Escaped(path);
        return escaped.Count > Limit ? escaped : [.. escaped.Select(Uri.UnescapeDataString).Prepend(path).Distinct(StringComparer.Ordinal)];
    }

    public static string MergeSlashes(string path)
    {
        while (path.Contains("//", StringComparison.Ordinal))
        {
            path = path.Replace("//", "/", StringComparison.Ordinal);
        }

        return path;
    }

    /// <summary>Removes the <c>;parameters</c> of every segment.</summary>
    private static string DropParameters(string path) =>
        path.Contains(';') ? string.Join('/', path.Split('/').Select(segment => segment.Split(';', 2)[0])) : path;

    /// <summary>An app that resolves the target as a URL, as with Node's <c>new URL</c>, takes the x of <c>//x/a</c> for a host.</summary>
    private static string DropAuthority(string path)
    {
        if (!path.StartsWith("//", StringComparison.Ordinal))
        {
            return path;
        }

        var fromAuthority = path.TrimStart('/');
        return fromAuthority.IndexOf('/') is >= 0 and var end ? fromAuthority[end..] : "/";
    }

    private static string DecodeDelimiters(string path) => path
        .Replace("%2F", "/", StringComparison.OrdinalIgnoreCase)
        .Replace("%2E", ".", StringComparison.OrdinalIgnoreCase)
        .Replace("%3B", ";", StringComparison.OrdinalIgnoreCase);

    private static string ReplaceBackslashes(string path) =>
        path.Replace("%5C", "/", StringComparison.OrdinalIgnoreCase).Replace('\\', '/');

    private static string RemoveDotSegments(string path) =>
        path.Contains("/.", StringComparison.Ordinal) ? RequestPath.WithoutDots(path) : path;
}
