using System.Text;
using Konsul.Mesh.Server.Features.Rehearsal;
using static Konsul.Mesh.Server.Tests.Features.Rehearsal.TestPolicy;

namespace Konsul.Mesh.Server.Tests.Features.Rehearsal;

public sealed class SuggestionTests
{
    [Fact]
    public void Add_ExistingEntry_KeepsDeniesAndDropsUnusedAllows()
    {
        var current = Policy(true, Intentions("api", "{'Name':'bot','Action':'deny'},{'Name':'old','Action':'allow'}"));

        var suggestion = Suggest(current, l7: false, Call("web", "api", "GET /"), Call("bot", "api", "GET /"));

        Assert.Equal("[{'Name':'bot','Action':'deny'},{'Name':'web','Action':'allow'}]", SourcesOf(suggestion));
        Assert.Equal([("bot", "api", "1 of 1 observed calls are denied now"), ("old", "api", "unused, so removed")], suggestion.Skipped);
    }

    [Fact]
    public void Add_L7_AllowsTheObservedMethodsOfEachPath()
    {
        var suggestion = Suggest(
            Policy(true, AllHttp), l7: true, Call("web", "api", "POST /a"), Call("web", "api", "GET /a"), Call("web", "api", "GET /b/*"),
            Call("web", "api", "PURGE /c/d;v=1"));

        Assert.Equal(
            "[{'Name':'web','Permissions':[{'Action':'allow','HTTP':{'PathExact':'/a','Methods':['GET','POST']}},"
            + "{'Action':'allow','HTTP':{'PathPrefix':'/b/','Methods':['GET']}},{'Action':'allow','HTTP':{'PathRegex':'/c/d(;[^/]*)?'}}]}]",
            SourcesOf(suggestion));
        Assert.Equal(
            ["GET on every path that starts with /b/", "every method on every path that matches /c/d(;[^/]*)?"],
            suggestion.Notes.Select(n => n.Split("web => api allows more than was observed: ")[1]));
    }

    [Fact]
    public void Add_SessionIdsInAPath_AllowsOnlyThatPath()
    {
        var suggestion = Suggest(
            Policy(true, AllHttp), l7: true, Call("web", "api", "GET /cart;jsessionid=1"), Call("web", "api", "GET /cart;"));

        Assert.Equal(
            "[{'Name':'web','Permissions':[{'Action':'allow','HTTP':{'PathRegex':'/cart(;[^/]*)?','Methods':['GET']}}]}]",
            SourcesOf(suggestion));
    }

    [Fact]
    public void Add_EscapedSlashInAPath_AllowsOnlyThatPath()
    {
        var suggestion = Suggest(Policy(true, AllHttp), l7: true, Call("web", "api", "GET /api/queues/%2F/jobs"));

        Assert.Equal(
            "[{'Name':'web','Permissions':[{'Action':'allow','HTTP':{'PathExact':'/api/queues/%2F/jobs','Methods':['GET']}}]}]",
            SourcesOf(suggestion));
    }

    [Fact]
    public void Add_L7WithoutAnHttpProtocol_AllowsTheSourceAndSaysWhy()
    {
        var suggestion = Suggest(Policy(true), l7: true, Call("web", "api", "GET /a"));

        Assert.Equal("[{'Name':'web','Action':'allow'}]", SourcesOf(suggestion));
        Assert.Equal(["api is not narrowed to methods and paths: its service-defaults declare no HTTP protocol."], suggestion.Notes);
    }

    [Fact]
    public void Add_MoreCallersThanAnEntryHolds_SkipsTheDestination()
    {
        var callers = Enumerable.Range(0, 4000).Select(i => $"{i}".PadLeft(120, 'w'));

        var suggestion = Suggest(Policy(true), l7: false, [.. callers.Select(caller => Call(caller, "api", "tcp"))]);

        Assert.Empty(suggestion.Entries);
        Assert.Contains("the entry is too large", Assert.Single(suggestion.Skipped).Reason, StringComparison.Ordinal);
    }

    private static string SourcesOf(Suggestion suggestion) =>
        Encoding.UTF8.GetString(Assert.Single(suggestion.Entries)).Replace('"', '\'').Split("'Sources':")[1][..^1];
}
