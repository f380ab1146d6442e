using System.Buffers;
using System.Globalization;
using System.Text;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Chains;

/// <summary>
/// Normalizes a request path before routing, authorization and forwarding: decodes unreserved characters and removes dot segments (RFC 3986
/// section 6.2.2). Ambiguous paths are rejected.
/// </summary>
public sealed class PathNormalizer
{
    private static readonly SearchValues<char> Escapes = SearchValues.Create("%\\");
    private readonly bool _isOff;
    private readonly bool _mergeSlashes;
    private readonly EscapedSlashes _escapedSlashes;
    private readonly string _underscores;

    private PathNormalizer(RequestNormalization rules)
    {
        _isOff = rules.InsecureDisablePathNormalization;
        _mergeSlashes = rules.MergeSlashes;
        _escapedSlashes = rules.PathWithEscapedSlashesAction switch
        {
            "REJECT_REQUEST" => EscapedSlashes.Refuse,
            "UNESCAPE_AND_FORWARD" => EscapedSlashes.Forward,
            "UNESCAPE_AND_REDIRECT" => EscapedSlashes.Redirect,
            _ => EscapedSlashes.Keep,
        };
        _underscores = rules.HeadersWithUnderscoresAction;
    }

    private enum EscapedSlashes
    {
        Keep,
        Refuse,
        Forward,
        Redirect,
    }

    public static PathNormalizer Default { get; } = new(new RequestNormalization());

    public static PathNormalizer Of(RequestNormalization? rules) => rules is null ? Default : new PathNormalizer(rules);

    public bool AllowsUnderscores => _underscores is not ("REJECT_REQUEST" or "DROP_HEADER");

    /// <summary>Whether <see cref="Normalize(string)"/> leaves a target that begins with '/' as it is, whatever the settings.</summary>
    public static bool IsAlwaysNormal(ReadOnlySpan<byte> target)
    {
        var path = target.IndexOf((byte)'?') is >= 0 and var query ? target[..query] : target;
        return !path.ContainsAny((byte)'%', (byte)'\\') && path.IndexOf("//"u8) < 0 && path.IndexOf("/."u8) < 0
            && !target.Contains((byte)'#');
    }

    /// <summary>Also drops or rejects headers with '_' in their names, if so configured.</summary>
    public NormalizedTarget Normalize<T>(string raw, IDictionary<string, T> headers)
    {
        if (AllowsUnderscores)
        {
            return Normalize(raw);
        }

        var names = headers.Keys.Where(name => name.Contains('_')).ToList();
        foreach (var name in names)
        {
            headers.Remove(name);
        }

        return names.Count == 0 || _underscores == "DROP_HEADER"
            ? Normalize(raw)
            : NormalizedTarget.Invalid("header names must not contain '_'");
    }

    /// <param name="raw">The target as the client sent it.</param>
    public NormalizedTarget Normalize(string raw)
    {
        if (raw == "*")
        {
            return new NormalizedTarget("/");
        }

        // Fragments are invalid in requests, and could make the proxy and the app see different paths (CVE-2021-39156).
        var origin = OriginForm(raw);
        if (origin.Contains('#') || !origin.StartsWith('/'))
        {
            return NormalizedTarget.Invalid(origin.Contains('#')
                ? "request target must not contain '#'"
                : "request target must begin with '/'");
        }

        var end = origin.IndexOf('?');
        var path = end < 0 ? origin : origin[..end];
        if (_isOff || IsNormal(path))
        {
            return new NormalizedTarget(origin.Length == raw.Length ? raw : origin.ToString());
        }

        var text = new StringBuilder(origin.Length);
        var (refusal, redirect) = Unescape(path, text);
        return refusal is null && RequestPath.RemoveDots(text.ToString(), _mergeSlashes) is { } normal
            ? new NormalizedTarget(end < 0 ? normal : string.Concat(normal, origin[end..])) { IsRedirect = redirect }
            : NormalizedTarget.Invalid(refusal ?? "path contains a dot segment with parameters");
    }

    /// <summary>Converts an absolute-form target (RFC 9112 section 3.2.2). Kestrel ensures that Host matches its authority.</summary>
    private static ReadOnlySpan<char> OriginForm(string raw)
    {
        if (raw.StartsWith('/'))
        {
            return raw;
        }

        var scheme = raw.IndexOf("://", StringComparison.Ordinal);
        if (scheme < 0)
        {
            return raw;
        }

        var rest = raw.AsSpan(scheme + 3);
        var path = rest.IndexOfAny('/', '?');
        return path < 0 ? "/" : rest[path] == '?' ? string.Concat("/", rest[path..]) : rest[path..];
    }

    private bool IsNormal(ReadOnlySpan<char> path) =>
        !path.ContainsAny(Escapes) && !path.Contains("/.", StringComparison.Ordinal) && !(_mergeSlashes && path.Contains("//", StringComparison.Ordinal));

    private (string? Refusal, bool Redirect) Unescape(ReadOnlySpan<char> path, StringBuilder text)
    {
        var redirect = false;
        for (var i = 0; i < path.Length; i++)
        {
            if (path[i] != '%')
            {
                if (path[i] == '\\')
                {
                    return ("path must not contain '\\'", false);
                }

                text.Append(path[i]);
                continue;
            }

            if (i + 2 >= path.Length || !byte.TryParse(path.Slice(i + 1, 2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value))
            {
                return ("invalid percent-encoding in path", false);
            }

            var isSlash = value is (byte)'/' or (byte)'\\';
            if (value is < 0x20 or 0x7F || (isSlash && _escapedSlashes == EscapedSlashes.Refuse))
            {
                return (isSlash ? "path contains an escaped slash" : "path contains an escaped control character", false);
            }

            if (isSlash && _escapedSlashes != EscapedSlashes.Keep)
            {
                text.Append('/');
                redirect = _escapedSlashes == EscapedSlashes.Redirect;
            }
            else if (char.IsAsciiLetterOrDigit((char)value) || value is (byte)'-' or (byte)'.' or (byte)'_' or (byte)'~')
            {
                text.Append((char)value);
            }
            else
            {
                text.Append(path.Slice(i, 3));
            }

            i += 2;
        }

        return (null, redirect);
    }
}
