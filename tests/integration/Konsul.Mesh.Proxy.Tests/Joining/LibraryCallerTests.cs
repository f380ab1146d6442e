using Konsul.Mesh.AspNetCore;
using Konsul.Mesh.AspNetCore.Inbound;
using Konsul.Mesh.Model.Identity;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Tests.Joining;

/// <summary>How an app with the library names the caller that the inbound pipeline identified.</summary>
public sealed class LibraryCallerTests
{
    private const string Own = "By=spiffe://ours.konsul/ns/shop/dc/dc1/svc/api";

    [Theory]
    [InlineData($"{Own};URI=spiffe://ours.konsul/ns/shop/dc/dc2/svc/web", "web")]
    [InlineData($"{Own};URI=spiffe://ours.konsul/ns/default/dc/dc1/svc/web", "default/web")]
    [InlineData($"{Own};URI=spiffe://theirs.konsul/ns/shop/dc/dc1/svc/web", "web@partner")]
    [InlineData($"{Own};URI=spiffe://ours.konsul/ns/shop/dc/dc1/svc/admin,{Own};URI=spiffe://ours.konsul/ns/shop/dc/dc1/svc/edge", "edge")]
    [InlineData($"{Own};URI=spiffe://former.konsul/ns/shop/dc/dc1/svc/web", null)]
    [InlineData($"{Own};URI=spiffe://ours.konsul/agent/server/dc/dc1", null)]
    [InlineData("", null)]
    public void Caller_IsNamedFromTheAppsOwnNamespace(string header, string? name)
    {
        var peers = new PeerConnection();
        var partner = new TrustBundle(TrustDomain.Parse("theirs.konsul"), []) { Peer = "partner" };
        peers.Use(new TrustBundle(TrustDomain.Parse("ours.konsul"), []) { Peers = [partner] });
        var context = new DefaultHttpContext();
        context.Features.Set(peers);
        context.Request.Headers["X-Forwarded-Client-Cert"] = header;

        Assert.Equal(name, context.GetMeshCaller()?.Identity?.Name);
    }
}
