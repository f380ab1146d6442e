using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Functional;

namespace Konsul.Mesh.Server.Tests.Features.Login.Oidc;

/// <summary>Gives each test a provider and an auth method of its own. Everyone but a contractor gets the policy <c>developer</c>.</summary>
public abstract class OidcTest(OidcServer server) : IClassFixture<OidcServer>, IAsyncLifetime
{
    protected const string ClientNonce = "known only to the client";

    protected OidcServer Server => server;

    protected AclServer Acl => server.Acl;

    protected string Method { get; } = $"m{Guid.NewGuid():N}";

    private protected MockProvider Provider { get; } = new();

    public async ValueTask InitializeAsync()
    {
        await Provider.StartAsync();
        AssertOk(await WriteMethodAsync());
        var rule = new { AuthMethod = Method, Selector = "contractors not in list.groups", BindType = "policy", BindName = "developer" };
        await Acl.MustAsync("PUT", "/v1/acl/binding-rule", JsonSerializer.Serialize(rule));
        Provider.Requests.Clear();
    }

    public async ValueTask DisposeAsync()
    {
        await Acl.AsAsync(AclServer.Root, "DELETE", $"/v1/acl/auth-method/{Method}");
        await Provider.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    private protected static Reply AssertOk(Reply reply)
    {
        Assert.True(reply.Status == HttpStatusCode.OK, $"{(int)reply.Status} {reply.Text}");
        return reply;
    }

    private protected static void AssertError(Reply reply, int status, string text)
    {
        Assert.Contains(text, reply.Text, StringComparison.Ordinal);
        Assert.Equal(status, (int)reply.Status);
    }

    protected static void Change(JsonObject target, string changes)
    {
        foreach (var (name, value) in JsonNode.Parse(changes)!.AsObject())
            target[name] = value?.DeepClone();
    }

    /// <param name="changes">Replace settings of <see cref="MockProvider.Config"/>.</param>
    private protected Task<Reply> WriteMethodAsync(string changes = "{}", string? name = null)
    {
        var config = Provider.Config();
        Change(config, changes);
        var method = new { Name = name ?? Method, Type = "oidc", Config = config };
        return Acl.AsAsync(AclServer.Root, "PUT", "/v1/acl/auth-method", JsonSerializer.Serialize(method));
    }

    private protected Task<Reply> PostAsync(string step, object body) =>
        Acl.AsAsync(null, "POST", $"/v1/acl/oidc/{step}", JsonSerializer.Serialize(body));

    private protected Task<Reply> AuthUrlAsync(string redirectUri = MockProvider.RedirectUri, object? meta = null) =>
        PostAsync("auth-url", new { AuthMethod = Method, RedirectURI = redirectUri, ClientNonce, Meta = meta });

    protected async Task<string> StartAsync() => AssertOk(await AuthUrlAsync()).Json.Text("AuthURL");

    private protected Task<Reply> CallbackAsync((string State, string Code) response, string nonce = ClientNonce, string? issuer = null) =>
        PostAsync("callback", new { AuthMethod = Method, response.State, response.Code, ClientNonce = nonce, Iss = issuer });

    private protected async Task<Reply> LogInAsync() => await CallbackAsync(Provider.Authorize(await StartAsync()));
}
