using System.Net;
using Konsul.Mesh.Settings.Tests.ExternalAuthorization;
using Konsul.Mesh.Settings.Tests.Harness;

namespace Konsul.Mesh.Settings.Tests.Edge;

public sealed class RouteAuthorizerTests(Apps apps) : EdgeMesh(apps)
{
    private const string Private = "Precedence: 1, Route.Match.HTTP.PathPrefix: /private";

    [Theory]
    [InlineData("http")]
    [InlineData("grpc")]
    public async Task Authorizer_OfOneRule_DecidesOnlyItsRequests(string protocol)
    {
        await using var authorizer = await ServeAsync(protocol);

        using var denied = await SendAsync("/private");
        Assert.Equal((HttpStatusCode.Unauthorized, "log in"), (denied.StatusCode, await denied.Content.ReadAsStringAsync()));
        Assert.Equal(403, await StatusAsync("/private", "Authorization: error"));
        Assert.False(WasPlainCalled);

        Assert.Equal(200, await StatusAsync("/private", "Authorization: alice", "x-user: root"));
        Assert.Equal("alice", (await NextAtPlainAsync()).Headers["x-user"]);
        Assert.Equal(200, await StatusAsync("/private", "Authorization: anonymous", "x-user: root"));
        Assert.DoesNotContain("x-user", (await NextAtPlainAsync()).Headers);

        Assert.Equal((200, 4), (await StatusAsync("/public"), authorizer.Checks.Count));
    }

    [Fact]
    public async Task Header_ThatTheAuthorizerSets_DoesNotLeadToAnotherRule()
    {
        const string ForAlice = "Precedence: 2, Route: {Match.HTTP.Header: [{Name: x-user, Exact: alice}], Response.StatusCode: 202}, "
            + "Edge.AllowedSources: [10.0.0.0/8]";
        await using var authorizer = await ServeAsync("http", $"{{{ForAlice}}}");

        Assert.Equal(200, await StatusAsync("/private", "Authorization: alice"));
    }

    [Fact]
    public async Task AmbiguousPath_OfARuleThatNeedsAHeaderFromTheGatewaysCheck_IsRefused()
    {
        await using var authorizer = new FakeAuthorizer();
        await authorizer.StartAsync();
        const string ForAlice = $"{Private}, Route.Match.HTTP.Header: [{{Name: x-user, Exact: alice}}], Edge.AllowedSources: [10.0.0.0/8]";
        var target = $"Target: {{URI: '127.0.0.1:{authorizer.Port(false)}', Timeout: 30s}}";
        var check = $"HttpService: {{{target}, AuthorizationResponse.AllowedUpstreamHeaders: [{{Exact: x-user}}]}}";
        await StartAsync(
            Route($"Rules: [{{{ToPlain}, {ForAlice}}}, {{{ToPlain}}}], {Plain}")
            + $"service-defaults web EnvoyExtensions: [{{Name: builtin/ext-authz, Arguments.Config: {{{check}}}}}]");

        Assert.Equal(403, await StatusAsync("/private/a", "Authorization: alice"));
        Assert.Equal(400, await StatusAsync("//private/a", "Authorization: alice"));
    }

    [Fact]
    public async Task Authorizer_WithoutInstances_DeniesEveryRequest()
    {
        await StartAsync(Route($"Rules: [{{{ToPlain}, Edge.Authorizer.Service: gone}}], {Plain}"));

        Assert.Equal((403, false), (await StatusAsync(), WasPlainCalled));
    }

    private async Task<FakeAuthorizer> ServeAsync(string protocol, string further = "")
    {
        var authorizer = new FakeAuthorizer();
        await authorizer.StartAsync();
        var check = $"Edge.Authorizer: {{Service: authz, Protocol: {protocol}, AllowedResponseHeaders: [x-user], Timeout: 30s}}";
        var backend = $"{{Service: authz, Addresses: ['127.0.0.1:{authorizer.Port(protocol == "grpc")}']}}";
        var rules = $"Rules: [{{{ToPlain}, {Private}, {check}}}, {{{ToPlain}}}, {further}]";
        await StartAsync(Route($"{rules}, {Plain}") + Route($"Backends: [{{}}, {backend}]"));
        return authorizer;
    }
}
