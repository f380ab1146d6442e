using System.Text.Json.Nodes;

namespace Konsul.Mesh.Cli.Tests;

/// <summary>config apply of several entries, and config rollback --release.</summary>
public sealed class ConfigSetVerbTests
{
    public const string NoRouteWarning = Warning + "this is not konsul-server\n";

    private const string Warning = "konsulctl: warning: writing the entries one at a time, not atomically: ";
    private const string Apply = "POST /v1/mesh/apply?ns=default";
    private const string Two = "Kind: service-resolver\nName: api\n---\nKind: service-defaults\nName: api\nProtocol: http\n";
    private const string Stored = """[{"Kind":"service-defaults","Name":"api","Protocol":"tcp","ModifyIndex":7}]""";
    private const string Conflict = "409 service-defaults/api was modified concurrently";

    private const string RolledBack = """
        [{"Kind":"service-defaults","Name":"api","ChangedSince":true,
          "Before":{"Kind":"service-defaults","Name":"api","Protocol":"http"},"After":null},
         {"Kind":"service-router","Name":"api","Before":null,"After":null}]
        """;

    [Fact]
    public async Task Apply_SeveralEntries_IsOneRequest()
    {
        using var cli = new ScriptedCli("[]") { FileText = Two, Defaults = Stored };

        var run = await cli.RunAsync("config apply FILE");

        Assert.Equal((0, "Changed 2 of 2 entries.\n", Apply), (run.Code, run.Error, cli.Requests.Single().Line));
        var sent = JsonNode.Parse(cli.Requests[0].Body)!;
        Assert.Equal(2, sent["Entries"]!.AsArray().Count);
        Assert.Equal("""{"service-defaults/api":7,"service-resolver/api":0}""", sent["Cas"]!.ToJsonString());
    }

    [Theory]
    [InlineData(ScriptedCli.OldServer, "not konsul-server")]
    [InlineData("413 The command is too large", "too large for one write")]
    public async Task Apply_ServersCannotApplyTheSet_WritesOneAtATimeAndSaysSo(string response, string reason)
    {
        using var cli = new ScriptedCli(response, "true") { FileText = Two, Defaults = Stored };

        var run = await cli.RunAsync("config apply FILE");

        Assert.Equal([Apply, "PUT /v1/config?cas=7", "PUT /v1/config?cas=0"], cli.Requests.Select(request => request.Line));
        Assert.Equal(0, run.Code);
        Assert.Matches($"^{Warning}.*{reason}\nChanged 2 of 2 entries.\n$", run.Error);
    }

    [Fact]
    public async Task Apply_MoreThanARequestHolds_SendsNoSet()
    {
        var meta = string.Concat(Enumerable.Range(0, 60).Select(key => $"  k{key}: {new string('x', 500)}\n"));
        var entries = Enumerable.Range(0, 18).Select(i => $"Kind: service-defaults\nName: s{i}\nMeta:\n{meta}");
        using var cli = new ScriptedCli("true") { FileText = string.Join("---\n", entries) };

        var run = await cli.RunAsync("config apply FILE");

        Assert.Equal(Enumerable.Repeat("PUT /v1/config?cas=0", 18), cli.Requests.Select(request => request.Line));
        Assert.StartsWith($"{Warning}the entries are too large", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("400 invalid", 1)]
    [InlineData("403 Permission denied", CliExit.PermissionDenied)]
    [InlineData("500 No cluster leader", 1)]
    [InlineData("503 The feature \"peering\" is not available", 1)]
    public async Task Apply_SetFails_WritesNoPartOfIt(string response, int code)
    {
        using var cli = new ScriptedCli(response, "true") { FileText = Two };

        var run = await cli.RunAsync("config apply FILE");

        Assert.Equal((code, Apply), (run.Code, cli.Requests.Single().Line));
    }

    [Theory]
    [InlineData("tcp", 0, "\"service-defaults/api\":70")]
    [InlineData("grpc", 1, "service-defaults/api was modified concurrently; run the command again")]
    public async Task Apply_Conflict_IsRetriedOnlyIfThePrimaryHasTheSameContent(string protocol, int code, string expected)
    {
        var history = $$"""[{"Entry":{"Kind":"service-defaults","Name":"api","Protocol":"{{protocol}}","ModifyIndex":70} }]""";
        using var cli = new ScriptedCli(Conflict, history, "[]") { FileText = Two, Defaults = Stored };

        var run = await cli.RunAsync("config apply FILE");

        Assert.Equal(code, run.Code);
        Assert.Contains(expected, cli.Requests[^1].Body + run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "&ns=*", "Rolled")]
    [InlineData(" --namespace shop --dry-run", "&dry-run", "Would roll")]
    [InlineData(" --actor a1 --force --revision-name undo", "&ns=*&actor=a1&force&revision-name=undo", "Rolled")]
    public async Task RollbackRelease_ShowsWhatChanges(string options, string query, string verb)
    {
        using var cli = new ScriptedCli(RolledBack);

        var run = await cli.RunAsync($"config rollback --release a/b{options}");

        Assert.Equal($"POST /v1/mesh/release/rollback?name=a%2Fb{query}", cli.Requests.Single().Line);
        Assert.Equal((0, "delete service-defaults/api\n  - Protocol: \"http\"\n"), (run.Code, run.Out));
        Assert.Equal(
            $"konsulctl: warning: this discards a later change to service-defaults/api\n"
            + $"{verb} back 1 of 2 entries of the release \"a/b\".\n",
            run.Error);
    }

    [Theory]
    [InlineData("--release r1", 1, "upgrade it")]
    [InlineData("--release r1 service-defaults api", CliExit.Usage, "cannot be combined")]
    [InlineData("--release r1 --to 2", CliExit.Usage, "cannot be combined")]
    [InlineData("service-defaults api --dry-run", CliExit.Usage, "--dry-run requires --release")]
    [InlineData("service-defaults api --force", CliExit.Usage, "--force requires --release")]
    [InlineData("service-defaults", CliExit.Usage, "a kind and a name, or --release")]
    public async Task Rollback_CannotRun_SaysWhy(string arguments, int code, string message)
    {
        using var cli = new ScriptedCli(ScriptedCli.OldServer);

        var run = await cli.RunAsync($"config rollback {arguments}");

        Assert.Equal(code, run.Code);
        Assert.Contains(message, run.Error, StringComparison.Ordinal);
    }
}
