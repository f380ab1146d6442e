using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Server.Tests.Features.Acl;

/// <summary>A request without a token learns that a listing of keys may be incomplete, but not whether it is.</summary>
public sealed class AnonymousListingTests(AclServer acl) : IClassFixture<AclServer>
{
    [Theory]
    [InlineData("marked?recurse", true)]
    [InlineData("absent?recurse", true)]
    [InlineData("?keys", true)]
    [InlineData("public/?recurse", true)]
    [InlineData("public/news/?recurse", false)]
    public async Task Listing_OfAPrefixThatIsNotReadableWhole_SaysSo(string query, bool isMarked)
    {
        const string Rules = """key_prefix "public/" { policy = "read" } key "public/draft" { policy = "deny" }""";
        var policy = (await acl.NewTokenAsync(Rules)).Policy;
        await acl.MustAsync("PUT", "/v1/acl/token/00000000-0000-0000-0000-000000000002", $$"""{"Policies":[{"ID":"{{policy}}"}]}""");

        var reply = await acl.AsAsync(token: null, "GET", $"/v1/kv/{query}");

        Assert.Equal(isMarked, reply.Headers.ContainsKey(FilterHeaders.MayBeFiltered));
        Assert.False(reply.Headers.ContainsKey(FilterHeaders.Filtered));
    }
}
