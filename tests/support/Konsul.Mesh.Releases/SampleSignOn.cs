using System.Net;
using System.Text.Json.Nodes;

namespace Konsul.Mesh.Releases;

/// <summary>A finished login with an auth method of type <c>oidc</c>.</summary>
/// <param name="Token">The person's secret ID.</param>
/// <param name="Poll">The body of the request that yielded the token.</param>
public sealed record SampleSignOn(string Token, string Poll)
{
    private const string PollPath = "/v1/acl/oidc/device-token";

    /// <summary>Adds an auth method that gives the provider's person every permission.</summary>
    public static async Task WriteMethodAsync(AdminClient api, SampleProvider provider, string method)
    {
        await api.PutAsync("/v1/acl/auth-method", $$"""
            {"Name": "{{method}}", "Type": "oidc", "DisplayName": "Sample", "MaxTokenTTL": "2h", "Config": {{provider.Config}} }
            """);
        await api.PutAsync("/v1/acl/binding-rule", $$"""
            {"AuthMethod": "{{method}}", "Selector": "admins in list.groups", "BindType": "policy", "BindName": "global-management"}
            """);
    }

    public static async Task<SampleSignOn> LogInAsync(AdminClient api, string method)
    {
        var request = new JsonObject { ["AuthMethod"] = method, ["ClientNonce"] = "known only to the client" };
        request["State"] = await api.FieldAsync("State", HttpMethod.Post, "/v1/acl/oidc/device-auth", request.ToJsonString());
        var poll = request.ToJsonString();
        return new(await api.FieldAsync("SecretID", HttpMethod.Post, PollPath, poll), poll);
    }

    /// <summary>The token still names its person, and the server remembers that the login's state is used. It needs no provider.</summary>
    public async Task AssertRememberedAsync(AdminClient api)
    {
        using var person = api.WithToken(Token);
        Assert.Equal(SampleProvider.Username, await person.FieldAsync("Username", HttpMethod.Get, "/v1/acl/token/self?consistent"));

        var refusal = await api.SendAsync(HttpMethod.Post, PollPath, Poll, HttpStatusCode.Forbidden);
        Assert.Contains("already used", refusal, StringComparison.Ordinal);
    }
}
