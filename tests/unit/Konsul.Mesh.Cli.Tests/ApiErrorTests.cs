using System.Net;
using System.Text;
using Konsul.Mesh.ApiClient;
using Konsul.Mesh.Contracts.Errors;

namespace Konsul.Mesh.Cli.Tests;

public sealed class ApiErrorTests
{
    /// <summary>The texts are those of the releases up to 0.2.0 and of Consul. They must not follow the current server's wording.</summary>
    [Theory]
    [InlineData("Invalid URL path: not a recognized HTTP API endpoint\n", ApiErrorCode.UnknownRoute, "")]
    [InlineData("Invalid URL path: malformed percent-encoding or non-printable character", "", "")]
    [InlineData(
        "The feature \"config_history\" is not available until all servers support it: upgrade and restart, or remove, s2",
        ApiErrorCode.FeatureUnavailable, "config_history")]
    [InlineData(
        "The feature \"peering\" is not available in replicated records until all datacenters support it: upgrade, reconnect or remove dc2",
        ApiErrorCode.FeatureUnavailable, "peering")]
    [InlineData("Permission denied: token with AccessorID 'a' lacks permission 'mesh:write'", ApiErrorCode.PermissionDenied, "")]
    [InlineData("ACL not found", ApiErrorCode.UnknownToken, "")]
    [InlineData("ACL support disabled", ApiErrorCode.AclDisabled, "")]
    [InlineData("invalid config entry kind: mesh", ApiErrorCode.UnknownConfigKind, "")]
    [InlineData("rpc error making call: invalid config entry kind: mesh", ApiErrorCode.UnknownConfigKind, "")]
    [InlineData(
        "discovery chain \"api\" uses inconsistent protocols; service \"db\" has \"tcp\" which is not \"http\"",
        ApiErrorCode.InconsistentProtocols, "")]
    [InlineData("Peering not found for \"west\"", ApiErrorCode.NotFound, "")]
    [InlineData("Service \"api\" is not registered", ApiErrorCode.NotFound, "")]
    [InlineData("Service \"api\" is not registered and has no traffic in this window", ApiErrorCode.NotFound, "")]
    [InlineData("\"dc9\" is not a known remote datacenter", ApiErrorCode.NotFound, "")]
    [InlineData("<html>Not Found</html>", "", "")]
    [InlineData("", "", "")]
    public void Error_WithoutACode_IsRecognizedByItsReleasedText(string text, string code, string feature)
    {
        using var message = new HttpResponseMessage(HttpStatusCode.BadRequest);

        Assert.Equal(new(code, feature), new ServerResponse(message, Encoding.UTF8.GetBytes(text)).Error);
    }

    [Fact]
    public void Error_WithACode_IgnoresTheText()
    {
        using var message = new HttpResponseMessage(HttpStatusCode.ServiceUnavailable);
        message.Headers.Add("X-Konsul-Error-Code", "feature-unavailable");
        message.Headers.Add("X-Konsul-Error-Feature", "config_sets");

        var error = new ServerResponse(message, "The feature \"peering\" is not available"u8.ToArray()).Error;

        Assert.True(error.IsLackOf("config_sets"));
        Assert.False(error.IsLackOf("peering"));
    }
}
