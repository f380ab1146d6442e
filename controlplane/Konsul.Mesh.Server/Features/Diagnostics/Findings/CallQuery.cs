using System.Collections.Immutable;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.State;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>What the caller of explain knows about a request.</summary>
/// <param name="Method">Empty if unknown.</param>
/// <param name="Target">The path and query; empty if unknown.</param>
/// <param name="Headers">In order.</param>
/// <param name="Jwt">A token that is assumed to be valid, so that no credential reaches the server.</param>
internal sealed record CallQuery(
    string Method, string Target, ImmutableArray<KeyValuePair<string, string>> Headers, (JwtProvider Provider, VerifiedJwt Token)? Jwt)
{
    /// <summary>With a header or a JWT the query describes a whole request, by default <c>GET /</c>.</summary>
    public bool IsExact => !Headers.IsEmpty || Jwt is not null;

    public string? Host => Headers.FirstOrDefault(h => h.Key.Equals("Host", StringComparison.OrdinalIgnoreCase)).Value;

    /// <exception cref="ApiException">400, naming the parameter.</exception>
    public static CallQuery Read(QueryParameters query, StateView view)
    {
        var (method, path) = (query.Value("method").ToUpperInvariant(), query.Value("path"));
        if (!method.All(c => char.IsAsciiLetter(c) || c == '-'))
            throw TrafficQuery.Invalid("method", method, "must be an HTTP method, such as GET");
        if (path.Length > 0 && (path[0] != '/' || path.Any(c => char.IsControl(c) || c == ' ')))
            throw TrafficQuery.Invalid("path", path, "must start with / and contain no spaces");
        var headers = query.Values("header").Select(h => PseudoHeaders.SplitField(h) is [[_, ..] name, var value]
            ? KeyValuePair.Create(name, value)
            : throw TrafficQuery.Invalid("header", h, "must be NAME:VALUE"));
        return new CallQuery(method, path, [.. headers], query.Has("jwt") ? ReadJwt(query.Value("jwt").Split('=', 2), view) : null);
    }

    private static (JwtProvider, VerifiedJwt) ReadJwt(string[] parts, StateView view)
    {
        const string Expected = "Invalid jwt: must be PROVIDER or PROVIDER=CLAIMS, a jwt-provider entry's name and a JSON object";
        try
        {
            return view.Config.Find(JwtProvider.KindWord, parts[0]) is JwtProvider provider
                && JsonElement.Parse(parts.ElementAtOrDefault(1) ?? "{}") is { ValueKind: JsonValueKind.Object } claims
                    ? (provider, new VerifiedJwt(claims, "", DateTimeOffset.MaxValue))
                    : throw ApiException.BadRequest(Expected);
        }
        catch (JsonException)
        {
            throw ApiException.BadRequest(Expected);
        }
    }
}
