namespace Konsul.Mesh.Cli.Tests;

public sealed class HistoryVerbTests
{
    private const string Key = "\"Kind\":\"service-defaults\",\"Name\":\"api\"";
    private const string History = $$$"""
        [{ {{{Key}}},"Revision":3,"Action":"delete","Time":"2030-01-01T00:03:00Z","Actor":"id","ActorName":"ci\u001b","Entry":null},
         { {{{Key}}},"Revision":2,"Action":"update","Time":"2030-01-01T00:02:00Z","Actor":"id","Entry":{ {{{Key}}},"Protocol":"grpc"}},
         { {{{Key}}},"Revision":1,"Action":"create","Time":"2030-01-01T00:01:00Z","RevisionName":"v1&",
           "Entry":{ {{{Key}}},"Protocol":"http"}}]
        """;

    [Fact]
    public async Task History_OneEntry_ListsItsRevisions()
    {
        using var cli = new ScriptedCli(History);

        Assert.Equal("""
            REVISION  NAME  TIME                  ACTION  ACTOR     REASON
            3         -     2030-01-01T00:03:00Z  delete  ci\u001b  -
            2         -     2030-01-01T00:02:00Z  update  id        -
            1         v1&   2030-01-01T00:01:00Z  create  -         -

            """, (await cli.RunAsync("config history service-defaults api")).Out);
    }

    [Fact]
    public async Task History_NoArguments_ListsRecentChanges()
    {
        using var cli = new ScriptedCli(History);

        var run = await cli.RunAsync("config history -o name");

        Assert.Equal(("GET /v1/mesh/changes", "service-defaults/api\n"), (cli.Requests[0].Line, run.Out));
    }

    [Theory]
    [InlineData("", "delete service-defaults/api\n  - Protocol: \"grpc\"\n")]
    [InlineData(" --to 1", "create service-defaults/api\n  + Protocol: \"http\"\n")]
    [InlineData(" --from 2 --to v1&", "update service-defaults/api\n  ~ Protocol: \"grpc\" -> \"http\"\n")]
    [InlineData(" --from 3", "")]
    public async Task Diff_Revisions_ShowsTheChange(string options, string expected)
    {
        using var cli = new ScriptedCli(History);

        var run = await cli.RunAsync("config diff service-defaults api" + options);

        Assert.Equal((0, expected), (run.Code, run.Out));
    }

    [Theory]
    [InlineData("", "to=2&cas=3", "grpc")]
    [InlineData(" --to v1& --revision-name undo", "to=1&cas=3&revision-name=undo", "http")]
    public async Task Rollback_Deletion_RestoresWhatItShows(string options, string query, string protocol)
    {
        using var cli = new ScriptedCli(History, """{"Revision":4}""");

        var run = await cli.RunAsync("config rollback service-defaults api" + options);

        Assert.Equal($"POST /v1/mesh/rollback/service-defaults/api?{query}", cli.Requests[1].Line);
        Assert.Equal((0, $"create service-defaults/api\n  + Protocol: \"{protocol}\"\n"), (run.Code, run.Out));
        Assert.StartsWith("Restored revision", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("9")]
    [InlineData("")]
    public async Task Rollback_UnknownRevision_WritesNothing(string revision)
    {
        using var cli = new ScriptedCli(History);

        var run = await cli.RunAsync($"config rollback service-defaults api --to {revision}");

        Assert.Equal((1, 1), (run.Code, cli.Requests.Count));
        Assert.Contains("revisions 1 to 3 are kept", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "- ")]
    [InlineData("\"Authorization\":\"****\"", "~ ")]
    public async Task Rollback_OfACredential_ShowsTheChangeButNotTheValue(string earlier, string sign)
    {
        var history = $"[{Revision(2, "\"Authorization\":\"Bearer SEKRET1\"")},{Revision(1, earlier)}]";
        using var cli = new ScriptedCli(history, """{"Revision":3}""");

        var run = await cli.RunAsync("config rollback service-router api");

        Assert.Contains($"{sign}Routes[0].Destination.RequestHeaders.Set.Authorization: \"****\"", run.Out, StringComparison.Ordinal);
        Assert.DoesNotContain("SEKRET", run.Out, StringComparison.Ordinal);

        static string Revision(int number, string header) => $$"""
            {"Kind":"service-router","Name":"api","Revision":{{number}},"Entry":{"Kind":"service-router","Name":"api",
             "Routes":[{"Destination":{"RequestHeaders":{"Set":{ {{header}} } } } }]} }
            """;
    }

    [Fact]
    public async Task Rollback_ManagedByKubernetes_Warns()
    {
        const string managed = """ "grpc","Meta":{"konsul.io/datacenter":"dc1","konsul.io/resource":"ServiceDefaults shop/api"}""";
        using var cli = new ScriptedCli(History.Replace("\"grpc\"", managed, StringComparison.Ordinal), """{"Revision":4}""");

        var run = await cli.RunAsync("config rollback service-defaults api --quiet");

        Assert.Matches("warning: Kubernetes manages.*ServiceDefaults shop/api", run.Error);
    }

    [Theory]
    [InlineData("write FILE")]
    [InlineData("apply FILE")]
    [InlineData("delete service-defaults api")]
    public async Task RevisionName_NotRecorded_Warns(string command)
    {
        foreach (var history in new[] { History, """[{"Revision":1}]""", ScriptedCli.OldServer, "503 The feature is not available" })
        {
            using var cli = new ScriptedCli("true", history);

            var run = await cli.RunAsync($"config {command} --revision-name v1&");

            Assert.EndsWith("revision-name=v1%26", cli.Requests[0].Line, StringComparison.Ordinal);
            Assert.Equal((0, history != History), (run.Code, run.Error.Contains("had no effect", StringComparison.Ordinal)));
        }
    }
}
