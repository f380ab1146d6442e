using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.Yarp;

public sealed class HeaderCopierTests
{
    [Fact]
    public void CopyRequest_MixedHeaders_KeepsValidEndToEndFields()
    {
        var headers = new HeaderDictionary
        {
            ["cookie"] = new(["a=1", "b=2"]),
            ["X-List"] = new(["1", "2"]),
            ["Proxy-Authorization"] = "Basic eA==",
            ["keep-alive"] = "timeout=5",
            ["X(Invalid)"] = "1",
            ["Content-Type"] = "text/plain",
        };
        using var message = new HttpRequestMessage();

        var fields = HeaderCopier.CopyRequest(headers, message);

        Assert.Equal(
            "cookie: a=1; b=2|X-List: 1|X-List: 2|Proxy-Authorization: Basic eA==",
            string.Join('|', fields.Select(f => $"{f.Name}: {f.Value}")));
        Assert.Equal("text/plain", message.Content?.Headers.ContentType?.MediaType);
    }

    [Fact]
    public void CopyResponse_LengthAndTransferEncoding_DropsBoth()
    {
        var fields = new FieldList(4) { { "Content-Length", "5" }, { "Transfer-Encoding", "chunked" }, { "Vary", "a" }, { "vary", "b" } };
        var headers = new HeaderDictionary();

        HeaderCopier.CopyResponse(fields, StatusCodes.Status200OK, headers);

        Assert.Equal("Vary", Assert.Single(headers.Keys), ignoreCase: true);
        Assert.Equal("a,b", headers["Vary"].ToString());
    }
}
