using System.Text.Json.Nodes;

namespace Konsul.Mesh.Cli.Tests;

/// <summary>config apply of several entries, and config rollback --release.</summary>
public sealed class ConfigSetVerbTests
{
    public const string NoRouteWarning = Warning + "one at a time, not atomically: this is not konsul-server\n";

    private const string Warning = "konsulctl: warning: writing the entries ";
    private const string TooLargeWarning = Warning + "in several sets, not atomically: they are too large for one write\n";
    private const string TooLarge = "413 The command is too large";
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
    [InlineData(ScriptedCli.OldServer, NoRouteWarning)]
    [InlineData(TooLarge, TooLargeWarning)]
    public async Task Apply_ServersCannotApplyTheSet_WritesOneAtATimeAndSaysSo(string response, string warning)
    {
        using var cli = new ScriptedCli(response, "true") { FileText = Two, Defaults = Stored };

        var run = await cli.RunAsync("config apply FILE");

        Assert.Equal([Apply, "PUT /v1/config?cas=7", "PUT /v1/config?cas=0"], cli.Requests.Select(request => request.Line));
        Assert.Equal(0, run.Code);
        Assert.Equal($"{warning}Changed 2 of 2 entries.\n", run.Error);
    }

    [Fact]
    public async Task Apply_MoreBytesThanARequestHolds_FillsEachSet()
    {
        var meta = string.Concat(Enumerable.Range(0, 60).Select(key => $"  k{key}: {new string('x', 500)}\n"));
        var entries = Enumerable.Range(0, 36).Select(i => $"Kind: service-defaults\nName: s{i}\nMeta:\n{meta}");
        using var cli = new ScriptedCli("[]") { FileText = string.Join("---\n", entries) };

        var run = await cli.RunAsync("config apply FILE");

        Assert.Equal([17, 17, 2], cli.Requests.Select(request => KeysIn(request).Count));
        Assert.All(cli.Requests, request => Assert.InRange(request.Body.Length, 1, 512 * 1024));
        Assert.Equal($"{TooLargeWarning}Changed 36 of 36 entries.\n", run.Error);
    }

    [Theory]
    [InlineData(512, new[] { 1024 })]
    [InlineData(1025, new[] { 1024, 1024, 2 })]
    public async Task Apply_ManyEntries_WritesTheLargestSetsInDependencyOrder(int services, int[] sizes)
    {
        using var cli = new ScriptedCli("[]") { FileText = ResolversBeforeDefaults(services) };

        var run = await cli.RunAsync("config apply FILE");

        Assert.Equal(sizes, cli.Requests.Select(request => KeysIn(request).Count));
        Assert.Equal([.. Keys("service-defaults", services), .. Keys("service-resolver", services)], cli.Requests.SelectMany(KeysIn));
        Assert.Equal(sizes.Length > 1, run.Error.StartsWith(TooLargeWarning, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Apply_ServersFindASetTooLarge_HalvesOnlyThatSet()
    {
        using var cli = new ScriptedCli(TooLarge, TooLarge, "[]") { FileText = ResolversBeforeDefaults(1024) };

        var run = await cli.RunAsync("config apply FILE");

        Assert.Equal([1024, 512, 256, 256, 512, 1024], cli.Requests.Select(request => KeysIn(request).Count));
        Assert.Equal((0, $"{TooLargeWarning}Changed 2048 of 2048 entries.\n"), (run.Code, run.Error));
    }

    [Theory]
    [InlineData("400 invalid", false)]
    [InlineData("403 Permission denied", false)]
    [InlineData(Conflict, false)]
    [InlineData("500 No cluster leader", true)]
    [InlineData(ScriptedCli.Reset, true)]
    [InlineData(ScriptedCli.CtrlC, true)]
    public async Task Apply_SecondSetFails_SaysWhatIsWritten(string failure, bool isInDoubt)
    {
        using var cli = new ScriptedCli(TooLarge, "[]", failure) { FileText = ResolversBeforeDefaults(2) };

        var run = await cli.RunAsync("config apply FILE");

        var summary = isInDoubt
            ? "possibly written: service-resolver/s0\npossibly written: service-resolver/s1\nWrote 2 of 4 entries, and possibly 2 more."
            : "Wrote 2 of 4 entries.";
        Assert.NotEqual(0, run.Code);
        Assert.StartsWith(
            $"{TooLargeWarning}written: service-defaults/s0\nwritten: service-defaults/s1\n{summary}", run.Error, StringComparison.Ordinal);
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

    private static string ResolversBeforeDefaults(int services) => string.Join("---\n", Enumerable.Range(0, services)
        .Select(i => $"Kind: service-resolver\nName: s{i}\n---\nKind: service-defaults\nName: s{i}\n"));

    private static IEnumerable<string> Keys(string kind, int services) => Enumerable.Range(0, services).Select(i => $"{kind}/s{i}");

    private static List<string> KeysIn((string Line, string Body) request) =>
        [.. JsonNode.Parse(request.Body)!["Entries"]!.AsArray().Select(entry => $"{entry!["Kind"]}/{entry["Name"]}")];
}
