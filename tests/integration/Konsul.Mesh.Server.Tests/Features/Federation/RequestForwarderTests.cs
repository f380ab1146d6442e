using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Server.Features.Federation;

namespace Konsul.Mesh.Server.Tests.Features.Federation;

public sealed class RequestForwarderTests
{
    [Theory]
    [InlineData("dc=dc2", 0L, 30)]
    [InlineData("wait=16s", 0L, 30)]
    [InlineData("index=7&wait=16s", 0L, 30 + 17)]
    [InlineData("index=7", 0L, 30 + 318.75)]
    [InlineData("hash=a&wait=9h", 0L, 30 + 637.5)]
    [InlineData("", 1L << 20, 30 + 32)]
    [InlineData("", null, 30 + 3600)]
    public void Timeout_LeavesRoomForTheWaitAndTheUpload(string query, long? uploadBytes, double seconds) =>
        Assert.Equal(seconds, RequestForwarder.TimeoutOf(QueryParameters.Parse(query), uploadBytes).TotalSeconds);
}
