using System.Text.RegularExpressions;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>The addresses to which a provider may send a browser with a code.</summary>
internal static partial class RedirectUris
{
    public const int MaxShown = 200;

    /// <summary>
    /// Addresses must be equal as text. Only the port of a loopback address may differ, because a command-line client or a port forward
    /// takes whichever is free (RFC 8252, section 7.3).
    /// </summary>
    public static bool Contain(IEnumerable<string> allowed, string address) =>
        allowed.Select(WithoutLoopbackPort).Contains(WithoutLoopbackPort(address), StringComparer.Ordinal);

    /// <exception cref="FormatException">No provider could send a browser to the address.</exception>
    public static void Validate(string address)
    {
        var shown = JsonValues.Shown(address);
        if (address.Contains('*', StringComparison.Ordinal))
            throw new FormatException($"\"{shown}\" in AllowedRedirectURIs has a wildcard, but addresses must match exactly");
        var isUrl = Uri.TryCreate(address, UriKind.Absolute, out var uri) && uri is { Scheme: "http" or "https", Fragment: "" };
        if (!isUrl || address.Any(char.IsWhiteSpace))
            throw new FormatException($"\"{shown}\" in AllowedRedirectURIs must be an http or https URL without a fragment");
    }

    private static string WithoutLoopbackPort(string address) => LoopbackOrigin().Replace(address, "${host}");

    [GeneratedRegex(@"^(?<host>https?://(?:localhost|127\.0\.0\.1|\[::1\])):[0-9]{1,5}(?=/|\z)")]
    private static partial Regex LoopbackOrigin();
}
