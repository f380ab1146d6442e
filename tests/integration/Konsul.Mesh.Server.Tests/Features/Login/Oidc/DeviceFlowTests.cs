using System.Net;
using Konsul.Mesh.Server.Tests.Functional;

namespace Konsul.Mesh.Server.Tests.Features.Login.Oidc;

public sealed class DeviceFlowTests(OidcServer server) : OidcTest(server)
{
    /// <summary>Google sends these errors with other statuses than RFC 8628 does.</summary>
    [Theory]
    [InlineData(400, "authorization_pending")]
    [InlineData(428, "authorization_pending")]
    [InlineData(400, "slow_down")]
    [InlineData(403, "slow_down")]
    public async Task Poll_WaitsForThePerson_ThenYieldsOneToken(int status, string error)
    {
        var started = AssertOk(await StartDeviceFlowAsync()).Json;
        Assert.Equal(("ABCD-EFGH", $"{Provider.Issuer}/activate"), (started.Text("UserCode"), started.Text("VerificationURI")));
        Assert.Equal((5, 300), (started.GetProperty("IntervalSeconds").GetInt32(), started.GetProperty("ExpiresInSeconds").GetInt32()));
        Provider.Faults["token"] = MockProvider.Saying(status, $$"""{"error":"{{error}}"}""");

        var pending = await PollAsync(started.Text("State"));
        Provider.Faults.Clear();
        var finished = await PollAsync(started.Text("State"));

        Assert.Equal((HttpStatusCode.Accepted, error), (pending.Status, pending.Json.Text("Status")));
        Assert.Equal("alice@example.com", AssertOk(finished).Json.Text("Username"));
        AssertError(await PollAsync(started.Text("State")), 403, "already used");
    }

    [Fact]
    public async Task Poll_DeniedForeignOrLate_IsRefused()
    {
        var state = AssertOk(await StartDeviceFlowAsync()).Json.Text("State");
        var codeFlow = Provider.Authorize(await StartAsync());

        AssertError(await PollAsync(state, nonce: "guess"), 403, "client nonce");
        AssertError(await PollAsync(codeFlow.State), 403, "belongs to the code flow");
        AssertError(await CallbackAsync((state, codeFlow.Code)), 403, "belongs to the device flow");
        Change(Provider.Claims, """{"nonce":"other"}""");
        AssertError(await PollAsync(state), 403, "nonce is not the one of this login");
        Provider.Faults["token"] = MockProvider.Saying(400, """{"error":"access_denied"}""");
        AssertError(await PollAsync(state), 403, "access_denied");
        Server.Time.Advance(TimeSpan.FromSeconds(300));
        AssertError(await PollAsync(state), 403, "has expired");
    }

    [Theory]
    [InlineData(400, """{"error":"unauthorized_client"}""", 400, "refuses the device flow for this auth method's client")]
    [InlineData(200, """{"device_code":"d","user_code":"u","verification_uri":"file:///x"}""", 503, "lacks a code or an https address")]
    [InlineData(200, """{"device_code":"d","user_code":"u","verification_url":"https://g.invalid/d"}""", 200, "https://g.invalid/d")]
    public async Task Start_ReportsWhatTheProviderSays(int status, string body, int expected, string text)
    {
        Provider.Faults["device"] = MockProvider.Saying(status, body);

        AssertError(await StartDeviceFlowAsync(), expected, text);
    }

    [Fact]
    public async Task Start_ProviderLacksTheFlow_SaysSo()
    {
        Change(Provider.Discovery, """{"device_authorization_endpoint":null}""");

        AssertError(await StartDeviceFlowAsync(), 400, "does not offer the device flow");
    }

    private Task<Reply> StartDeviceFlowAsync() => PostAsync("device-auth", new { AuthMethod = Method, ClientNonce });

    private Task<Reply> PollAsync(string state, string nonce = ClientNonce) =>
        PostAsync("device-token", new { AuthMethod = Method, State = state, ClientNonce = nonce });
}
