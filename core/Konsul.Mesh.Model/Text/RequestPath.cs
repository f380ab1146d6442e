using System.Buffers;
using System.Globalization;
using System.Text;

namespace Konsul.Mesh.Model.Text;

/// <summary>
/// The one form of a request's path that routes are compared with (RFC 3986 section 6.2.2): letters, digits and "-._~" are not escaped, everything
/// else stays as it was sent; no "." and ".." segments; no query.
/// </summary>
public static class RequestPath
{
    /// <summary>The characters that RFC 3986 section 3.3 allows in a path, plus '%'.</summary>
    private static readonly SearchValues<char> PathChars =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~!$&'()*+,;=:@/%");

    /// <param name="target">As the client sent it; a whole URL is taken too.</param>
    public static string Of(string target)
    {
        var end = target.IndexOf('#', StringComparison.Ordinal);
        var path = WithoutQuery(end < 0 ? target : target[..end]);
        if (!path.StartsWith('/') && path.IndexOf("://", StringComparison.Ordinal) is var scheme and > 0)
        {
            var start = path.IndexOf('/', scheme + 3);
            path = start < 0 ? "/" : path[start..];
        }

        path = path.Contains('%') ? Unescape(path) : path;
        return path.Contains("/.", StringComparison.Ordinal) ? WithoutDots(path) : path;
    }

    public static string WithoutQuery(string target) => target.IndexOf('?', StringComparison.Ordinal) is >= 0 and var end ? target[..end] : target;

    /// <summary>RFC 3986 section 5.2.4, for a path that begins with '/'.</summary>
    /// <returns>Null for a dot segment that hides behind parameters.</returns>
    public static string? RemoveDots(string path, bool mergeSlashes)
    {
        var segments = path[1..].Split('/');
        var kept = new List<string>(segments.Length);
        for (var i = 0; i < segments.Length; i++)
        {
            var (segment, isLast) = (segments[i], i == segments.Length - 1);
            if (segment.StartsWith("..;", StringComparison.Ordinal) || segment.StartsWith(".;", StringComparison.Ordinal))
            {
                return null;
            }

            if (segment == ".." && kept.Count > 0)
            {
                kept.RemoveAt(kept.Count - 1);
            }

            if (segment is "." or "..")
            {
                segment = "";
            }
            else if (segment.Length > 0 || !mergeSlashes)
            {
                kept.Add(segment);
                continue;
            }

            if (isLast)
            {
                kept.Add(segment);
            }
        }

        return "/" + string.Join('/', kept);
    }

    /// <summary>Replaces the prefix that a route matched, without introducing a double slash.</summary>
    /// <param name="path">Begins with a spelling of <paramref name="matched"/>, with or without case.</param>
    /// <param name="matched">The exact path or prefix of the route.</param>
    /// <param name="with">The replacement prefix.</param>
    public static string Rewrite(string path, string matched, string with)
    {
        var spelling = path.StartsWith(matched, StringComparison.OrdinalIgnoreCase)
            ? matched
            : Spellings(matched, isPrefix: true).FirstOrDefault(s => path.StartsWith(s, StringComparison.OrdinalIgnoreCase), path);
        var rest = path.AsSpan(spelling.Length);
        return string.Concat(with, with.EndsWith('/') && rest.StartsWith("/") ? rest[1..] : rest);
    }

    /// <summary>Whether a normalized path is the rule's exact path, in any of its spellings.</summary>
    public static bool IsSpellingOf(string rule, string path) => Spellings(rule, isPrefix: false).Contains(UpperCaseEscapes(path));

    internal static bool HasDotSegment(string path) =>
        path.Contains("/.", StringComparison.Ordinal) && path.Split('/').Any(segment => segment is "." or "..");

    /// <summary>
    /// The forms in which a rule's path can appear in a request, with upper-case escapes: as written, which matters where normalization is
    /// disabled; normalized; and normalized with the characters that clients must escape, such as spaces and non-ASCII letters, escaped.
    /// </summary>
    internal static string[] Spellings(string rule, bool isPrefix)
    {
        var normal = WithoutDots(Unescape(rule), isPrefix);
        var escaped = string.Concat(normal.EnumerateRunes().Select(r =>
            r.IsAscii && PathChars.Contains((char)r.Value) ? r.ToString() : Uri.EscapeDataString(r.ToString())));
        return [.. new[] { rule, normal, escaped }.Select(UpperCaseEscapes).Distinct(StringComparer.Ordinal)];
    }

    /// <summary>A rule's path with every escape decoded, and then both with and without its slashes merged.</summary>
    internal static string[] DecodedForms(string rule, bool isPrefix) =>
        [.. new[] { Decoded(rule, isPrefix), Uri.UnescapeDataString(rule) }.Distinct()];

    /// <summary>A rule's path as applications that decode every escape and merge slashes read it.</summary>
    internal static string Decoded(string rule, bool isPrefix)
    {
        var path = Uri.UnescapeDataString(rule).Replace('\\', '/');

        // The prefix "//" is about the double slash itself; merged, it would match everything.
        while (path.Contains("//", StringComparison.Ordinal) && !(isPrefix && path.EndsWith("//", StringComparison.Ordinal)))
        {
            path = path.Replace("//", "/", StringComparison.Ordinal);
        }

        return WithoutDots(path, isPrefix);
    }

    /// <summary>RFC 3986 section 6.2.2.1: <c>%2f</c> and <c>%2F</c> are equivalent.</summary>
    internal static string UpperCaseEscapes(string path) => !path.Contains('%') ? path : string.Create(path.Length, path, (to, from) =>
    {
        for (var i = 0; i < from.Length; i++)
        {
            var isEscaped = (i >= 1 && from[i - 1] == '%') || (i >= 2 && from[i - 2] == '%');
            to[i] = isEscaped && from[i] is >= 'a' and <= 'f' ? char.ToUpperInvariant(from[i]) : from[i];
        }
    });

    /// <summary>
    /// The last segment of a prefix may be incomplete ("/." matches "/.git"), so it stays. So does a prefix that is about the dot segment
    /// itself, such as "/static/../": resolved, it would match everything under the parent.
    /// </summary>
    private static string WithoutDots(string rule, bool isPrefix)
    {
        if (!rule.Contains("/.", StringComparison.Ordinal))
        {
            return rule;
        }

        var end = isPrefix ? rule.LastIndexOf('/') + 1 : rule.Length;
        var resolved = WithoutDots(rule[..end]) + rule[end..];
        return isPrefix && (resolved == "/" || rule.EndsWith("/../", StringComparison.Ordinal)) ? rule : resolved;
    }

    private static string Unescape(string path)
    {
        var text = new StringBuilder(path.Length);
        for (var i = 0; i < path.Length; i++)
        {
            if (path[i] == '%' && i + 2 < path.Length
                && byte.TryParse(path.AsSpan(i + 1, 2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value)
                && (char.IsAsciiLetterOrDigit((char)value) || value is (byte)'-' or (byte)'.' or (byte)'_' or (byte)'~'))
            {
                text.Append((char)value);
                i += 2;
            }
            else
            {
                text.Append(path[i]);
            }
        }

        return text.ToString();
    }

    /// <summary>RFC 3986 section 5.2.4.</summary>
    internal static string WithoutDots(string path)
    {
        var kept = new List<string>();
        var segments = path.Split('/');
        for (var i = 1; i < segments.Length; i++)
        {
            if (segments[i] is not ("." or ".."))
            {
                kept.Add(segments[i]);
                continue;
            }

            if (segments[i] == ".." && kept.Count > 0)
            {
                kept.RemoveAt(kept.Count - 1);
            }

            if (i == segments.Length - 1)
            {
                kept.Add("");
            }
        }

        return $"{segments[0]}/{string.Join('/', kept)}";
    }
}
