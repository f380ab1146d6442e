using System.Buffers;
using System.Text;
using System.Text.Json.Nodes;

namespace Konsul.Mesh.Model.Text;

/// <summary>
/// Masks credentials in text bound for a log, an error message or a dump: URL user info, the values of parameters and headers with secret
/// names, bearer tokens and JWTs. Runs in linear time and returns text without credentials unchanged, without allocating.
/// </summary>
public static class Redactor
{
    public const string Mask = "****";
    private const string Alphanumeric = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
    private const string Breaks = " \t\r\n\"";

    private static readonly SearchValues<string> Markers =
        SearchValues.Create(["=", ":", "\"", "%3D", "%3d", "Bearer ", "bearer ", "BEARER ", "Basic ", "eyJ"], StringComparison.Ordinal);

    private static readonly SearchValues<char> NameChars = SearchValues.Create(Alphanumeric + "-_%[]");
    private static readonly SearchValues<char> JwtChars = SearchValues.Create(Alphanumeric + "-_.");
    private static readonly SearchValues<char> Token68Chars = SearchValues.Create(Alphanumeric + "-_.~+/=");
    private static readonly SearchValues<char> NotInWords = SearchValues.Create("0123456789-_+");
    private static readonly SearchValues<char> WordEnd = SearchValues.Create(Breaks);
    private static readonly SearchValues<char> QueryValueEnd = SearchValues.Create(Breaks + "&");
    private static readonly SearchValues<char> SettingEnd = SearchValues.Create(Breaks + ",;");
    private static readonly SearchValues<char> LineEnd = SearchValues.Create("\r\n");

    public static string Redact(string text)
    {
        StringBuilder? redacted = null;
        var copied = 0;
        var (start, end) = BareUserInfo(text, 0);
        for (var at = 0; ;)
        {
            if (end > start)
            {
                (redacted ??= new StringBuilder(text.Length)).Append(text, copied, start - copied).Append(Mask);
                copied = end;
            }

            at = Math.Max(at, end);
            if (text.AsSpan(at).IndexOfAny(Markers) is not (>= 0 and var offset))
            {
                return redacted?.Append(text, copied, text.Length - copied).ToString() ?? text;
            }

            (start, end) = SecretAt(text, at + offset);
            at += offset + 1;
        }
    }

    /// <summary>Whether <see cref="Redact(string)"/> would mask a part of the text.</summary>
    public static bool HasCredential(string text) => !ReferenceEquals(Redact(text), text);

    /// <summary>Masks, in place, the strings of a dump and everything under a secret name, given as a key or a "name" member.</summary>
    public static void Redact(JsonNode? node) => Redact(node, isSecret: false);

    /// <summary>Whether the whole value of a header or setting with this name is a credential.</summary>
    public static bool IsSecretName(ReadOnlySpan<char> name) => CredentialNames.Contains(name, isQuery: false);

    private static void Redact(JsonNode? node, bool isSecret)
    {
        if (node is JsonObject members)
        {
            var hasSecretValue = members["name"] is JsonValue name && name.TryGetValue(out string? text) && IsSecretName(text);
            foreach (var (key, member) in members.ToList())
            {
                Redact(member, isSecret || (member is JsonValue && IsSecretName(key)) || (hasSecretValue && key == "value"));
            }
        }
        else if (node is JsonArray items)
        {
            items.ToList().ForEach(item => Redact(item, isSecret));
        }
        else if (node is JsonValue value && value.TryGetValue(out string? text) && (isSecret ? Mask : Redact(text)) is var shown
            && shown != text)
        {
            if (value.Parent is JsonArray array)
            {
                array[value.GetElementIndex()] = shown;
            }
            else if (value.Parent is JsonObject parent)
            {
                parent[value.GetPropertyName()] = shown;
            }
        }
    }

    /// <returns>The range to mask. If it is empty, the search continues at its end or after the marker, whichever is later.</returns>
    private static (int Start, int End) SecretAt(string text, int marker) => text[marker] switch
    {
        '=' => Parameter(text, marker, marker + 1),
        '%' => Parameter(text, marker, marker + 3),
        '"' => BareUserInfo(text, marker + 1),
        ':' => text.AsSpan(marker).StartsWith("://") ? UserInfo(text, marker + 3) : Header(text, marker),
        'e' => Jwt(text, marker),
        _ => Token68(text, text.IndexOf(' ', marker) + 1),
    };

    /// <summary><c>?token=…</c> in a URL, also one nested in another's query, or <c>password=…</c> in a connection string.</summary>
    private static (int Start, int End) Parameter(string text, int separator, int start)
    {
        var name = NameBefore(text, separator);
        var before = text.AsSpan(0, separator - name.Length);
        var nestedName = AfterEncodedDelimiter(name);

        // A semicolon separates parameters in some queries, but also the settings of a connection string, whose values end differently.
        var isQuery = text[separator] == '%' || nestedName.Length < name.Length || before is [.., '?' or '&']
            || (before is [.., ';'] && !IsSecretName(name));
        if (start == text.Length || !CredentialNames.Contains(nestedName, isQuery))
        {
            return default;
        }

        if (text[start] is '"' or '\'' && text.IndexOf(text[start], start + 1) is >= 0 and var closing)
        {
            return (start + 1, closing);
        }

        var end = Find(text, start, isQuery ? QueryValueEnd : SettingEnd);
        return (start, text.AsSpan(end - 1) is [':' or ',', ' ', ..] ? end - 1 : end);
    }

    /// <summary>In a URL that is the value of a parameter, a name follows a percent-encoded <c>?</c>, <c>&amp;</c> or <c>;</c>.</summary>
    private static ReadOnlySpan<char> AfterEncodedDelimiter(ReadOnlySpan<char> name)
    {
        for (var at = name.LastIndexOf('%'); at >= 0; at = name[..at].LastIndexOf('%'))
        {
            if (name[at..] is ['%', '3', 'F' or 'f' or 'B' or 'b', ..] or ['%', '2', '6', ..])
            {
                return name[(at + 3)..];
            }
        }

        return name;
    }

    /// <summary>A header line as an HTTP parser quotes it. Prose such as "invalid token: expired" is not one.</summary>
    private static (int Start, int End) Header(string text, int colon)
    {
        var name = NameBefore(text, text.AsSpan(0, colon).EndsWith(' ') ? colon - 1 : colon);
        var isSpelledAsHeader = name is "Authorization" or "Cookie"
            || (name is [>= 'A' and <= 'Z', ..] && name.Contains('-'))
            || name.StartsWith("x-", StringComparison.OrdinalIgnoreCase)
            || name.StartsWith("ocp-", StringComparison.OrdinalIgnoreCase);
        var isHeader = isSpelledAsHeader && IsSecretName(name);
        return isHeader ? (text.AsSpan(colon).StartsWith(": ") ? colon + 2 : colon + 1, Find(text, colon, LineEnd)) : default;
    }

    private static (int Start, int End) UserInfo(string text, int start)
    {
        var url = text.AsSpan(start);
        url = url.IndexOf("://") is >= 0 and var next ? url[..next] : url;
        url = url.IndexOfAny(WordEnd) is >= 0 and var last ? url[..last] : url;
        var authority = url.IndexOfAny("/?#") is >= 0 and var path ? url[..path] : url;

        // Text after a colon that is no port is a password, and the delimiter that follows it may be an unescaped part of it.
        var isCutShort = !authority.ContainsAny('@', '[') && authority.IndexOf(':') is >= 0 and var colon
            && (colon == 0 || colon == authority.Length - 1 || authority[(colon + 1)..].ContainsAnyExceptInRange('0', '9'));
        return (start, start + Math.Max(0, (isCutShort ? url : authority).LastIndexOf('@')));
    }

    /// <summary><c>user:password@host</c> without a scheme, as errors quote an option's value.</summary>
    private static (int Start, int End) BareUserInfo(string text, int start)
    {
        var word = text.AsSpan(start..Find(text, start, WordEnd));
        return word.LastIndexOf('@') is > 0 and var at && word[0] != '/' && word[..at].Contains(':') && word.IndexOf("://") < 0
            ? (start, start + at)
            : default;
    }

    /// <summary>The credentials after an authentication scheme (RFC 9110 section 11.2), unless they are an ordinary word.</summary>
    private static (int Start, int End) Token68(string text, int start)
    {
        var token = Run(text, start, Token68Chars);
        return token.Length >= 16 || token.ContainsAny(NotInWords) || token.EndsWith("==") ? (start, start + token.Length) : default;
    }

    /// <summary>A JWT in compact form starts with "eyJ", the encoding of <c>{"</c> and a letter.</summary>
    private static (int Start, int End) Jwt(string text, int start)
    {
        var token = Run(text, start, JwtChars);
        return (token.Length >= 16 && token.Count('.') >= 2 ? start : start + token.Length, start + token.Length);
    }

    private static ReadOnlySpan<char> NameBefore(string text, int end)
    {
        var before = text.AsSpan(Math.Max(0, end - CredentialNames.MaxLength)..end);
        return before[(before.LastIndexOfAnyExcept(NameChars) + 1)..];
    }

    private static ReadOnlySpan<char> Run(string text, int start, SearchValues<char> chars) =>
        text.AsSpan(start).IndexOfAnyExcept(chars) is >= 0 and var length ? text.AsSpan(start, length) : text.AsSpan(start);

    private static int Find(string text, int start, SearchValues<char> chars) =>
        text.AsSpan(start).IndexOfAny(chars) is >= 0 and var length ? start + length : text.Length;
}
