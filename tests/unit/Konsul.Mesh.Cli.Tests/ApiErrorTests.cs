using System.Net;
using System.Text;
using Konsul.Mesh.ApiClient;
using Konsul.Mesh.Contracts.Errors;

namespace Konsul.Mesh.Cli.Tests;

public sealed class ApiErrorTests
{
    /// <summary>The texts are Consul's. They must not follow the current server's wording.</summary>
    [Theory]
    [InlineData("Invalid URL path: not a recognized HTTP API endpoint\n", ApiErrorCode.UnknownRoute)]
    [InlineData("Invalid URL path: malformed percent-encoding or non-printable character", "")]
    [InlineData("Permission denied: token with AccessorID 'a' lacks permission 'mesh:write'", ApiErrorCode.PermissionDenied)]
    [InlineData("ACL not found", ApiErrorCode.UnknownToken)]
    [InlineData("ACL support disabled", ApiErrorCode.AclDisabled)]
    [InlineData("invalid config entry kind: mesh", ApiErrorCode.UnknownConfigKind)]
    [InlineData("rpc error making call: invalid config entry kind: mesh", ApiErrorCode.UnknownConfigKind)]
    [InlineData(
        "discovery chain \"api\" uses inconsistent protocols; service \"db\" has \"tcp\" which is not \"http\"",
        ApiErrorCode.InconsistentProtocols)]
    [InlineData("Peering not found for \"west\"", ApiErrorCode.NotFound)]
    [InlineData("<html>Not Found</html>", "")]
    [InlineData("", "")]
    public void Error_WithoutACode_IsRecognizedByConsulsText(string text, string code)
    {
        using var message = new HttpResponseMessage(HttpStatusCode.BadRequest);

        Assert.Equal(new(code), new ServerResponse(message, Encoding.UTF8.GetBytes(text)).Error);
    }

    [Fact]
    public void Error_WithACode_IgnoresTheText()
    {
        using var message = new HttpResponseMessage(HttpStatusCode.ServiceUnavailable);
        message.Headers.Add("X-Konsul-Error-Code", "feature-unavailable");
        message.Headers.Add("X-Konsul-Error-Feature", "kv_purge");

        var error = new ServerResponse(message, "ACL not found"u8.ToArray()).Error;

        Assert.Equal(new(ApiErrorCode.FeatureUnavailable, "kv_purge"), error);
    }
}
