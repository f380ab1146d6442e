using System.Text.Json.Nodes;
using Konsul.Mesh.Jwt;

namespace Konsul.Mesh.Server.Features.Login;

/// <summary>Who a signed JWT says its holder is. Pure.</summary>
internal static class JwtVerifier
{
    /// <summary>What rules can ask for, with something in every place.</summary>
    public static JsonObject Sample(JwtConfig config) => Identity(config, static _ => JsonValue.Create("x"));

    /// <returns><c>{"value":{...},"list":{...}}</c> by the mappings of the configuration.</returns>
    /// <exception cref="LoginRefusedException">It is not signed by a known key, not for us, or not now.</exception>
    public static JsonObject Verify(string token, JwtConfig config, DateTimeOffset now)
    {
        var result = JwtValidator.Validate(token, config.Keys, config.Rules, now);
        var jwt = result.Token ?? throw new LoginRefusedException(result.Error);
        return Identity(
            config, name => jwt.Find(name.StartsWith('/') ? name[1..].Split('/') : [name]) is { } c ? JsonNode.Parse(c.GetRawText()) : null);
    }

    private static JsonObject Identity(JwtConfig config, Func<string, JsonNode?> claim)
    {
        var (values, lists) = (new JsonObject(), new JsonObject());
        foreach (var (name, target) in config.Values)
            values[target] = claim(name) is JsonValue value ? value.ToString() : "";
        foreach (var (name, target) in config.Lists)
            lists[target] = claim(name) switch { JsonArray list => list, JsonValue one => new JsonArray(one), _ => new JsonArray() };
        return new JsonObject { ["value"] = values, ["list"] = lists };
    }
}
