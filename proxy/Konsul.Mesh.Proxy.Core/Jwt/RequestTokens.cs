using System.Net.Http.Headers;
using Konsul.Mesh.Jwt;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Jwt;

/// <summary>The tokens of one request, looked for when an intention asks for them. Used by one thread.</summary>
/// <param name="providers">Those in force.</param>
/// <param name="request">Nothing of it is changed.</param>
/// <param name="target">Its target in normal form.</param>
internal sealed class RequestTokens(TokenProviders providers, HttpRequest request, string target)
{
    private readonly Dictionary<string, TokenReading> _read = new(StringComparer.Ordinal);

    /// <summary>Why a token that was asked for does not count, for the caller; null when there was none to complain of.</summary>
    public string? Refusal { get; private set; }

    public TokenReading Of(string provider)
    {
        if (!_read.TryGetValue(provider, out var reading))
        {
            _read[provider] = reading = Read(provider);
        }

        return reading;
    }

    /// <summary>The text of a claim in a token that was found good; null when none of them has it. What no intention asked for was not looked at.</summary>
    public string? Claim(string name) => _read.Values.Select(r => r.Token?.Find(name)).FirstOrDefault(c => c is not null)?.ToString();

    /// <summary>Makes the request to the app say what was verified, and nothing that only looks like it.</summary>
    public static void Apply(TokenProviders providers, RequestTokens? tokens, HttpRequestHeaders headers)
    {
        foreach (var (name, value) in Changes(providers, tokens))
        {
            HeaderRules.Set(headers, name, value);
        }
    }

    /// <summary>The same before the request is sent on, where nobody asks for its tokens again.</summary>
    public static void Apply(TokenProviders providers, RequestTokens? tokens, IHeaderDictionary headers)
    {
        foreach (var (name, value) in Changes(providers, tokens))
        {
            HeaderRules.Set(headers, name, value);
        }
    }

    private static IEnumerable<(string Name, string? Value)> Changes(TokenProviders providers, RequestTokens? tokens)
    {
        foreach (var (name, provider) in providers.ByName)
        {
            var token = tokens?._read.GetValueOrDefault(name).Token;
            if (provider.Config.Forwarding is { HeaderName: { Length: > 0 } header } forwarding)
            {
                yield return (header, token is null ? null : forwarding.PadForwardPayloadHeader ? Padded(token.Payload) : token.Payload);
            }

            foreach (var place in token is null ? [] : provider.Places.Select(p => p.Header).OfType<JwtLocationHeader>().Where(h => !h.Forward))
            {
                yield return (place.Name, null);
            }
        }
    }

    private static string Padded(string payload) => payload.PadRight((payload.Length + 3) / 4 * 4, '=');

    private TokenReading Read(string name)
    {
        if (!providers.ByName.TryGetValue(name, out var provider))
        {
            Refuse(name, "the provider is not configured", isThere: false);
            return default;
        }

        var found = provider.Places.SelectMany(Find).Where(t => t.Length > 0).Distinct(StringComparer.Ordinal).Take(2).ToList();
        if (found.Count == 0 || provider.IsForeign(found[0]))
        {
            Refuse(name, found.Count == 0 ? "the request has none" : "the JWT has the wrong issuer", isThere: false);
            return default;
        }

        var result = found.Count > 1
            ? new JwtResult(null, "the request has more than one")
            : provider.Validate(found[0], providers.Time.GetUtcNow());
        if (result.Token is not { } token)
        {
            Refuse(name, result.Error, isThere: true);
            return new TokenReading(null, IsThere: true);
        }

        providers.Metrics.Read(name, "good").Inc();
        return new TokenReading(token, IsThere: true);
    }

    private void Refuse(string provider, string reason, bool isThere)
    {
        Refusal ??= $"a JWT from {provider} is required: {reason}";
        providers.Metrics.Read(provider, isThere ? "refused" : "missing").Inc();
    }

    private IEnumerable<string> Find(JwtLocation place)
    {
        if (place.Header is { } header)
        {
            return request.Headers[header.Name].OfType<string>()
                .Where(v => v.StartsWith(header.ValuePrefix, StringComparison.OrdinalIgnoreCase)).Select(v => v[header.ValuePrefix.Length..].Trim());
        }

        return place.Cookie is { } cookie
            ? RequestCookies.Of(request.Headers.Cookie, cookie.Name)
            : (target.Contains('?') ? target[(target.IndexOf('?') + 1)..].Split('&') : [])
                .Select(p => p.Split('=', 2)).Where(p => p.Length == 2 && p[0] == place.QueryParam?.Name).Select(p => Uri.UnescapeDataString(p[1]));
    }
}
