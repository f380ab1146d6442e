using System.Globalization;
using System.Text.RegularExpressions;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>One entry of <c>--redis</c>: HOST:PORT, or a <c>redis://</c> or <c>rediss://</c> URL. Omitted parts are null.</summary>
/// <param name="Host">A name or an IP address, without brackets.</param>
/// <param name="Port">Optional in a URL.</param>
/// <param name="Tls">Whether the scheme is <c>rediss</c>.</param>
/// <param name="User">Decoded.</param>
/// <param name="Password">Decoded.</param>
/// <param name="Database">The URL's path.</param>
internal sealed partial record RedisAddress(string Host, int? Port, bool? Tls, string? User, string? Password, int? Database)
{
    private const string Forms = "must be HOST:PORT or a redis:// or rediss:// URL";

    /// <returns>Null for a valid entry. Errors never quote the entry: a malformed one may be any part of a password.</returns>
    public static string? Check(string text) => Read(text).Error;

    /// <param name="text">An entry that passed <see cref="Check"/>.</param>
    public static RedisAddress Parse(string text) => Read(text).Address ?? throw new FormatException($"A Redis address {Forms}.");

    private static (RedisAddress? Address, string? Error) Read(string text)
    {
        if (!text.Contains("://", StringComparison.Ordinal))
        {
            return HostPort.TryParse(text, out var plain) && plain is { Host.Length: > 0, Port: > 0 }
                ? (new RedisAddress(plain.Host, plain.Port, null, null, null, null), null)
                : (null, Forms);
        }

        var url = Url().Match(text);
        var port = url.Groups["port"].Value;
        if (!url.Success || !HostPort.TryParse($"{url.Groups["host"].Value}:{(port.Length > 0 ? port : "1")}", out var server)
            || server.Port == 0)
        {
            return (null, text.StartsWith("redis://", StringComparison.OrdinalIgnoreCase)
                || text.StartsWith("rediss://", StringComparison.OrdinalIgnoreCase)
                ? "has an invalid URL; check its host and port, and percent-encode spaces and any of , / ? # % in the credentials"
                : Forms);
        }

        if (url.Groups["rest"].Success)
        {
            return (null, "does not support URL parameters; use the other Redis options, and percent-encode ? and # in a password");
        }

        var path = url.Groups["path"].Value;
        ushort database = 0;
        return path.Length > 0 && !ushort.TryParse(path, NumberStyles.None, CultureInfo.InvariantCulture, out database)
            ? (null, "has a URL whose path is not a database number; percent-encode / in a password")
            : (new RedisAddress(
                server.Host, port.Length > 0 ? server.Port : null, url.Groups["tls"].Success, Decoded("user"), Decoded("password"),
                path.Length > 0 ? database : null), null);

        string? Decoded(string group) => url.Groups[group].Value is { Length: > 0 } value ? Uri.UnescapeDataString(value) : null;
    }

    // As for redis-cli, user info without a colon is the password.
    [GeneratedRegex(
        """
        ^redis(?<tls>s)?://
        ( ( (?<user>([^:/?\#%\s]|%[0-9a-f]{2})*) : )? (?<password>([^/?\#%\s]|%[0-9a-f]{2})*) @ )?
        (?<host>\[[^\]]+\]|[^:/?\#@]+) ( : (?<port>[0-9]+) )? ( / (?<path>[^?\#]*) )? (?<rest>[?\#].*)? $
        """,
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Url();
}
