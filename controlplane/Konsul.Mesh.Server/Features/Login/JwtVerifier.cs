using System.Text.Json.Nodes;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Jwt;
using Konsul.Mesh.Model.Authorization;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>Verifies a JWT and maps its claims to an identity.</summary>
internal static class JwtVerifier
{
    /// <summary>A sample identity with every field that binding rules can use.</summary>
    public static JsonObject Sample(JwtConfig config) => Identity(config, static _ => JsonValue.Create("x"));

    /// <returns><c>{"value":{...},"list":{...}}</c> by the mappings of the configuration.</returns>
    /// <exception cref="LoginRefusedException">The signature, issuer, audience or validity period is not acceptable.</exception>
    public static JsonObject Verify(string token, JwtConfig config, DateTimeOffset now) =>
        Accept(JwtValidator.Validate(token, config.Keys!, config.Rules, now), config);

    /// <summary>Like <see cref="Verify"/>, with remote keys.</summary>
    /// <exception cref="IdentityProviderException">The keys cannot be fetched.</exception>
    public static async Task<JsonObject> VerifyAsync(
        string token, JwtConfig config, JwksCache cache, TimeProvider time, CancellationToken cancellation)
    {
        async Task<JwtResult> ValidateAsync(bool refresh)
        {
            var remote = await cache.GetAsync(config.Remote!, refresh, cancellation);
            return JwtValidator.Validate(token, remote.Keys, config.RequirementsFor(remote), time.GetUtcNow());
        }

        var result = await ValidateAsync(refresh: false);
        if (result.HasUnknownKeyId)
            result = await ValidateAsync(refresh: true);
        return Accept(result, config);
    }

    /// <summary>Maps claims that are already verified.</summary>
    /// <param name="sources">Each claim is taken from the first of these that has it.</param>
    /// <exception cref="LoginRefusedException">A mapped claim is incomplete.</exception>
    public static JsonObject IdentityOf(JwtConfig config, params VerifiedJwt[] sources) =>
        Identity(config, selector => WholeClaim(selector, sources));

    private static JsonObject Accept(JwtResult result, JwtConfig config)
    {
        var jwt = result.Token ?? throw new LoginRefusedException(result.Error);

        // A provider signs tokens for all its clients with the same keys (RFC 7519 section 4.1.3).
        return config.Rules.Audiences.IsEmpty && jwt.Find("aud") is not null
            ? throw new LoginRefusedException("the JWT has an audience, but the auth method has no BoundAudiences")
            : IdentityOf(config, jwt);
    }

    private static JsonNode? WholeClaim(string selector, VerifiedJwt[] sources)
    {
        var name = VerifiedJwt.RootOf(selector);
        if (sources.Select(source => IncompleteClaims.Evidence(source, name)).FirstOrDefault(found => found is not null) is { } evidence)
        {
            throw new LoginRefusedException(
                $"the provider left out all or part of the claim \"{JsonValues.Shown(name)}\" ({evidence}), so the binding rules cannot "
                + "be applied. Providers do this for a user with many groups: have the provider send only the groups that the rules need");
        }

        var claim = sources.Select(source => source.Select(selector)).FirstOrDefault(found => found is not null);
        return claim is { } value ? JsonNode.Parse(value.GetRawText()) : null;
    }

    /// <summary>A claim that the JWT lacks is null: it reads as empty, but <c>"NAME" in value</c> is false.</summary>
    private static JsonObject Identity(JwtConfig config, Func<string, JsonNode?> claim)
    {
        var (values, lists) = (new JsonObject(), new JsonObject());
        foreach (var (name, target) in config.Values)
            values[target] = claim(name) is JsonValue value ? value.ToString() : null;
        foreach (var (name, target) in config.Lists)
            lists[target] = claim(name) switch { JsonArray list => list, JsonValue one => new JsonArray(one), _ => null };
        return new JsonObject { ["value"] = values, ["list"] = lists };
    }
}
