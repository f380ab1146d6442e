using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Releases;

/// <summary>An OpenID provider at which one person approves every device login at once. Its client must send the secret.</summary>
public sealed class SampleProvider : IAsyncDisposable
{
    public const string Username = "alice@example.com";
    public const string ClientSecret = "sample-secret";

    private const string ClientId = "konsul";

    private readonly TestJwt _signer = new();
    private FakeApp? _app;

    private SampleProvider()
    {
    }

    /// <summary>The <c>Config</c> of an auth method for this provider.</summary>
    public JsonObject Config => new()
    {
        ["OIDCDiscoveryURL"] = Issuer,
        ["OIDCClientID"] = ClientId,
        ["OIDCClientSecret"] = ClientSecret,
        ["OIDCScopes"] = new JsonArray("email"),
        ["AllowedRedirectURIs"] = new JsonArray("http://localhost:8550/oidc/callback"),
        ["ListClaimMappings"] = new JsonObject { ["groups"] = "groups" },
    };

    private string Issuer => $"http://127.0.0.1:{_app!.Port}";

    public static async Task<SampleProvider> StartAsync()
    {
        var provider = new SampleProvider();
        provider._app = await FakeApp.StartAsync(provider.RespondAsync);
        return provider;
    }

    public async ValueTask DisposeAsync()
    {
        await _app!.DisposeAsync();
        _signer.Dispose();
    }

    private static async Task<bool> HasSecretAsync(HttpRequest request) =>
        request.HasFormContentType && (await request.ReadFormAsync())["client_secret"] == ClientSecret;

    private async Task RespondAsync(HttpContext http)
    {
        var hasSecret = await HasSecretAsync(http.Request);
        var (status, body) = http.Request.Path.Value switch
        {
            "/.well-known/openid-configuration" => (200, DiscoveryDocument()),
            "/keys" => (200, _signer.KeySet),
            _ when !hasSecret => (401, """{"error": "invalid_client"}"""),
            "/device" => (200, DeviceCode()),
            _ => (200, Tokens()),
        };
        http.Response.StatusCode = status;
        await http.Response.WriteAsync(body);
    }

    private string DiscoveryDocument() => $$"""
        {"issuer": "{{Issuer}}", "jwks_uri": "{{Issuer}}/keys", "authorization_endpoint": "{{Issuer}}/authorize",
         "token_endpoint": "{{Issuer}}/token", "device_authorization_endpoint": "{{Issuer}}/device",
         "token_endpoint_auth_methods_supported": ["client_secret_post"]}
        """;

    private string DeviceCode() => $$"""
        {"device_code": "sample", "user_code": "ABCD-EFGH", "verification_uri": "{{Issuer}}/activate", "expires_in": 600, "interval": 1}
        """;

    private string Tokens()
    {
        var idToken = _signer.Sign("ES256", $$"""
            {"iss": "{{Issuer}}", "aud": "{{ClientId}}", "exp": 4102444800, "sub": "u-1", "email": "{{Username}}", "groups": ["admins"]}
            """);
        return $$"""{"access_token": "sample", "token_type": "Bearer", "id_token": "{{idToken}}"}""";
    }
}
