namespace Konsul.Mesh.Model.Text;

/// <summary>
/// The one list of the names under which credentials travel. What it names is masked wherever it would be shown, and keeps a request or a
/// response out of the response cache. docs/reference/redaction.md shows the same list.
/// </summary>
/// <remarks>Names are compared without case, percent-encoding and punctuation.</remarks>
internal static class CredentialNames
{
    /// <summary>Only this many characters at the end of a name are read.</summary>
    public const int MaxLength = 48;

    /// <summary>The CORS header ends like a credential, but holds only "true".</summary>
    private const string AllowCredentials = "accesscontrolallowcredentials";

    private static readonly string[] Suffixes =
    [
        "token", "password", "passwd", "passphrase", "pwd", "secret", "secretid", "apikey", "accesskey", "secretkey", "privatekey",
        "subscriptionkey", "functionskey", "authkey", "appkey", "applicationkey", "signature", "credential", "credentials", "assertion",
        "jwt", "authorization", "cookie", "session", "sessionid",
    ];

    /// <summary>Too common to count anywhere but as the whole name of a query parameter. OAuth has the last two.</summary>
    private static readonly string[] Parameters = ["key", "sig", "auth", "pass", "code", "codeverifier"];

    /// <summary>Too common to count anywhere but as the whole name of a header.</summary>
    private static readonly string[] Headers = ["xauth", "xauthentication"];

    /// <param name="name">That of a header, a setting or a query parameter.</param>
    public static bool Contains(ReadOnlySpan<char> name, bool isQuery)
    {
        var plain = Simplify(name[Math.Max(0, name.Length - MaxLength)..], stackalloc char[MaxLength]);
        foreach (var suffix in Suffixes)
        {
            if (plain.EndsWith(suffix))
            {
                return plain is not AllowCredentials;
            }
        }

        foreach (var whole in isQuery ? Parameters : Headers)
        {
            if (plain.SequenceEqual(whole))
            {
                return true;
            }
        }

        return false;
    }

    private static ReadOnlySpan<char> Simplify(ReadOnlySpan<char> name, Span<char> buffer)
    {
        Uri.TryUnescapeDataString(name, buffer, out var decoded);
        var length = 0;
        foreach (var c in buffer[..decoded])
        {
            if (char.IsAsciiLetterOrDigit(c))
            {
                buffer[length++] = char.ToLowerInvariant(c);
            }
        }

        return buffer[..length];
    }
}
