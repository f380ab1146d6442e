namespace Konsul.Mesh.Cli.Tests;

/// <summary>A rollout that the servers end before they write it.</summary>
public sealed class RefusedRolloutTests
{
    [Theory]
    [InlineData(" --dry-run", "planned", 1, "the servers would refuse this change")]
    [InlineData("", "reverted", 1, "Nothing was written.")]
    public async Task Start_WouldFailCalls_NamesThemAndRestoresNothing(string option, string status, int code, string summary)
    {
        using var cli = new ScriptedCli("\"leader\"", $$"""
            {"ID":"db120000-0000-4000-8000-000000000000","Status":"{{status}}","Reason":"Nothing was written.","Restored":true,
             "Refused":true,"Entries":[{"Kind":"service-splitter","Name":"api"}],
             "Evidence":[{"Regressed":true,"Message":"Of the calls from web@west to api, all would fail."}]}
            """);

        var run = await cli.RunAsync($"rollout start api --canary v2{option}");

        Assert.Equal(code, run.Code);
        Assert.Matches($"(?s){summary}.*from web@west to api.*without a guard", run.Out + run.Error);
        Assert.DoesNotContain("Restored", run.Out + run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task DryRun_TokenMayNotReadTheFailingCalls_StillFails()
    {
        using var cli = new ScriptedCli("\"leader\"", """{"Status":"planned","Refused":true,"Evidence":[]}""");

        var run = await cli.RunAsync("rollout start api --canary v2 --dry-run");

        Assert.Equal(1, run.Code);
        Assert.Contains("the servers would refuse this change", run.Error, StringComparison.Ordinal);
    }
}
