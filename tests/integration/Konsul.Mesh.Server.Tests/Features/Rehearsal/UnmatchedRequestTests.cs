using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Model.Snapshots;
using static Konsul.Mesh.Server.Tests.Features.Rehearsal.TestPolicy;

namespace Konsul.Mesh.Server.Tests.Features.Rehearsal;

/// <summary>The policies here are compiled from what a proxy is sent, under the default policy allow.</summary>
public sealed class UnmatchedRequestTests
{
    private const string Public = "'Permissions':[{'Action':'allow','HTTP':{'PathPrefix':'/public'}}]";
    private const string NoAdmin = "'Permissions':[{'Action':'deny','HTTP':{'PathPrefix':'/admin'}}]";
    private const string Web = "{'Name':'web'," + Public + "}";
    private const string DenyAll = "{'Name':'*','Action':'deny'}";

    private static readonly string[] Paths = ["/public", "/admin", "/other"];

    [Theory]
    [InlineData(Web, "", "web", "/public /admin /other")]
    [InlineData(Web + "," + DenyAll, "", "web", "/public")]
    [InlineData(Web, DenyAll, "web", "/public")]
    [InlineData(Web + ",{'Name':'*','Action':'allow'}", DenyAll, "web", "/public")]
    [InlineData(Web, "{'Name':'db','Action':'deny'}", "web", "/public /admin /other")]
    [InlineData(Web + ",{'Name':'*'," + NoAdmin + "}", "", "web", "/public /other")]
    [InlineData("{'Name':'*'," + Public + "}", "{'Name':'web','Action':'deny'}", "web", "/public")]
    [InlineData("{'Name':'*'," + Public + "}", "{'Name':'web','Action':'deny'}", "db", "/public /admin /other")]
    [InlineData("{'Name':'web','Peer':'east'," + Public + "},{'Name':'*','Peer':'east','Action':'deny'}", "", "web@east", "/public")]
    public void Request_ThatMatchesNoPermission_IsDeniedByALessSpecificIntention(string ofApi, string ofAll, string source, string allowed)
    {
        string[] wildcard = ofAll.Length > 0 ? [Intentions("*", ofAll)] : [];

        var decision = Policy(defaultAllow: true, [AllHttp, Intentions("api", ofApi), .. wildcard]).For("api").Decide(source);

        Assert.Equal(allowed, Allowed(decision));
        Assert.Equal(allowed, Allowed(ProxylessAccess.Restrict(decision)));
    }

    [Fact]
    public void Rehearsal_OfAWildcardDeny_NamesTheRequestsThatNoPermissionMatches()
    {
        var before = Policy(defaultAllow: true, AllHttp, Intentions("api", Web));

        var after = before.With(Intentions("*", DenyAll));

        Assert.Empty(Compare(before, after, Call("web", "api", "GET /public")));
        Assert.Single(Compare(before, after, Call("web", "api", "GET /admin")));
    }

    [Fact]
    public void Suggestion_KeepsWhatALessSpecificIntentionDenies()
    {
        var current = Policy(defaultAllow: true, AllHttp, Intentions("api", Web + ",{'Name':'*'," + NoAdmin + "}"));

        var suggested = current.With(Suggest(current, l7: false, Call("web", "api", "GET /other")).Entries).DefaultDeny();

        Assert.Equal("/public /other", Allowed(suggested.For("api").Decide("web")));
    }

    private static string Allowed(IntentionDecision decision) =>
        string.Join(' ', Paths.Where(path => decision.Permissions!.Allow(new PermissionRequest("POST", path))));
}
