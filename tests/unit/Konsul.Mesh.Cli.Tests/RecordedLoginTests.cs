using System.Text;
using Konsul.Mesh.Cli.Startup;
using Konsul.Mesh.Releases;
using Konsul.Mesh.Releases.Recordings;

namespace Konsul.Mesh.Cli.Tests;

/// <summary>A person who logged in with the konsulctl of a release stays logged in.</summary>
public sealed class RecordedLoginTests
{
    [Theory]
    [InlineData(PreviousRelease.Fifth, null)]
    [InlineData(PreviousRelease.Fifth, "dc1")]
    [InlineData(PreviousRelease.Sixth, null)]
    [InlineData(PreviousRelease.Sixth, "dc1")]
    public async Task SavedLogin_OfTheRelease_IsSentToItsServer(string commit, string? datacenter)
    {
        using var recording = new Recording(commit, "login");
        var login = Assert.Single(recording.Manifest.Logins, saved => saved.Datacenter == datacenter);
        using var server = new TokenListener();
        using var error = new MemoryStream();
        Dictionary<string, string> variables = new() { ["XDG_STATE_HOME"] = recording.PathOf(RecordedLogin.StateFolder) };
        var environment = new CliEnvironment(variables, Stream.Null, Stream.Null, error, null) { Transport = server };

        var code = await KonsulCtl.RunAsync(["kv", "delete", "key", .. login.Options()], environment);

        Assert.True(code == 0, Encoding.UTF8.GetString(error.ToArray()));
        Assert.Equal([login.Token], server.Tokens.Distinct());
    }

    /// <summary>Takes the place of the recorded server, whose port is part of the saved file's name.</summary>
    private sealed class TokenListener : HttpMessageHandler
    {
        public List<string> Tokens { get; } = [];

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Tokens.AddRange(request.Headers.TryGetValues("X-Consul-Token", out var tokens) ? tokens : ["no token"]);
            return Task.FromResult(new HttpResponseMessage { Content = new StringContent("true") });
        }
    }
}
