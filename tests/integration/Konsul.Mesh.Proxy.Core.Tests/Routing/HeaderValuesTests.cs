using System.Net;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Proxy.Core.Routing;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.Tests.Routing;

public sealed class HeaderValuesTests
{
    [Theory]
    [InlineData("a\r\nx-admin: 1", "ax-admin: 1")]
    [InlineData("\0 a\tb\u007f\t", "a\tb")]
    [InlineData(" \n", "")]
    public void Expand_TextThatIsNoFieldValue_MakesItOne(string serverName, string expected) =>
        Assert.Equal(expected, HeaderValues.Expand(new HeaderTemplate("%REQUESTED_SERVER_NAME%"), new Request(serverName)));

    private sealed record Request(string? ServerName) : IEditedRequest
    {
        public IPAddress? Client => null;

        public string ClientScheme => "https";

        public IPEndPoint? Remote => null;

        public int LocalPort => 443;

        public string Protocol => "HTTP/1.1";

        public DateTimeOffset Now => DateTimeOffset.UnixEpoch;

        public StringValues HeaderOrPseudoHeader(string name) => StringValues.Empty;
    }
}
