using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Konsul.Mesh.Server.Tests.Functional;

namespace Konsul.Mesh.Server.Tests.Features.Issuers;

/// <summary>What a server's API says about its CA.</summary>
internal static class IssuerApi
{
    public const string Configuration = "/v1/connect/ca/configuration";
    public const string Rotation = "/v1/connect/ca/rotation";
    public const string Roots = "/v1/connect/ca/roots";

    public static async Task<JsonElement> ActiveRootAsync(this TestServer server) =>
        (await server.GetAsync(Roots)).Json.GetProperty("Roots")[0];

    /// <summary>The first certificate of the active root's chain; null if it has none.</summary>
    public static async Task<X509Certificate2?> IntermediateAsync(this TestServer server) =>
        (await server.ActiveRootAsync()).GetProperty("IntermediateCerts") is { ValueKind: JsonValueKind.Array } chain
            ? X509Certificate2.CreateFromPem(chain[0].GetString())
            : null;

    /// <summary>Null if the server follows no issuer.</summary>
    public static async Task<string?> ProblemAsync(this TestServer server) =>
        (await server.GetAsync(Rotation)).Json.TryGetProperty("Issuer", out var issuer) ? issuer.GetProperty("Problem").GetString() : null;

    public static async Task<JsonElement> CaCheckAsync(this TestServer server) =>
        (await server.GetAsync("/v1/mesh/check")).Json.GetProperty("Checks").EnumerateArray()
        .Single(check => check.GetProperty("ID").GetString() == "ca");
}
