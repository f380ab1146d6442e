using System.Text;
using System.Text.Json;
using Konsul.Mesh.Discovery.Translation;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Discovery.Tests.Translation;

/// <summary>An entry that asks all callers for a token: as a proxy understands what it is sent.</summary>
public sealed class TokenDemandTests
{
    private const string Permissions =
        """[{"Action":"deny","HTTP":{"PathExact":"/no"}},{"Action":"allow","HTTP":{"PathExact":"/staff"},"JWT":{"Providers":[{"Name":"hr"}]}},{"Action":"allow","HTTP":{"PathExact":"/a"}}]""";

    [Theory]
    [InlineData("web", "/", "idp", true, true)]
    [InlineData("web", "/", "", false, false)]
    [InlineData("web", "/", "hr", false, false)]
    [InlineData("evil", "/", "idp", false, false)]
    [InlineData("picky", "/a", "idp", true, true)]
    [InlineData("picky", "/a", "", false, false)]
    [InlineData("picky", "/no", "idp", false, false)]
    [InlineData("picky", "/staff", "idp", false, true)] // by default, what no permission speaks of is allowed
    [InlineData("picky", "/staff", "idp hr", true, true)]
    [InlineData("picky", "/staff", "hr", false, false)]
    [InlineData("picky", "/b", "idp", false, true)]
    [InlineData("anybody", "/", "idp", false, true)]
    [InlineData("anybody", "/", "", false, false)]
    public void Caller_IsLetIn_OnlyWithTheTokenOfTheEntry(string source, string path, string tokens, bool byDefaultDenied, bool byDefaultAllowed)
    {
        var token = new VerifiedJwt(JsonElement.Parse("{}"), "e30", DateTimeOffset.MaxValue);
        var request = new PermissionRequest("GET", path) { Tokens = name => tokens.Split(' ').Contains(name) ? new TokenReading(token, true) : default };

        Assert.Equal(byDefaultDenied, IsLetIn(Policy(defaultAllow: false), source, request));
        Assert.Equal(byDefaultAllowed, IsLetIn(Policy(defaultAllow: true), source, request));
    }

    [Fact]
    public void Policy_HasTheProvidersThatItNamesAndNoOthers() =>
        Assert.Equal(["hr", "idp"], Policy(defaultAllow: false).TokenProviders.Select(p => p.Name));

    [Fact]
    public void AnyAudience_IsSentAsNone_ForProxiesOfEarlierReleases() =>
        Assert.Empty(Policy(defaultAllow: false).TokenProviders[0].Audiences);

    private static bool IsLetIn(IntentionPolicy policy, string source, PermissionRequest request) =>
        policy.Decide(source) is var decision && (decision.Allowed || decision.Permissions?.Allow(request) is true);

    private static IntentionPolicy Policy(bool defaultAllow)
    {
        var mesh = new TestMesh().WithCa();
        mesh.Register("api", 1);
        mesh.Configure("""{"Kind":"service-defaults","Name":"api","Protocol":"http"}""");
        foreach (var provider in new[] { "idp", "hr", "unused" })
        {
            var set = Convert.ToBase64String(Encoding.UTF8.GetBytes("""{"keys":[]}"""));
            mesh.Configure($$$$"""
                {"Kind":"jwt-provider","Name":"{{{{provider}}}}","Audiences":["*"],"JSONWebKeySet":{"Local":{"JWKS":"{{{{set}}}}"}}}
                """);
        }

        mesh.Configure($$"""
            {"Kind":"service-intentions","Name":"api","JWT":{"Providers":[{"Name":"idp"}]},
             "Sources":[{"Name":"web","Action":"allow"},{"Name":"evil","Action":"deny"},{"Name":"picky","Permissions":{{Permissions}} }]}
            """);
        var translation = ProxyTranslator.Translate(
            mesh.Store.View, "n1", TestMesh.SidecarOf("api"), TestMesh.Options with { DefaultAllow = defaultAllow }, new ResourceCache());
        var resource = translation!.Resources.Of(ResourceType.Intentions).Values.Single();
        Assert.Null(IntentionsMapping.TryRead("api", resource.Wire.Body, out var read));
        return read!.Policy;
    }
}
