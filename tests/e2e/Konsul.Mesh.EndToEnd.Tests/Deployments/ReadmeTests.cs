using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Deployments;

public sealed partial class ReadmeTests
{
    /// <summary>In a network namespace, where the default ports are free. A reader would retry a command that came too early.</summary>
    [Theory]
    [InlineData("README.md", 15)]
    [InlineData("docs/guides/cluster.md", 4)]
    public async Task Commands_RunInOrder_AllSucceedAndKeepRunning(string page, int atLeast)
    {
        await using var hosts = await TestHosts.CreateAsync("laptop");
        var commands = Command().Matches(await File.ReadAllTextAsync(Path.Combine(Programs.Root, page)));
        var environment = new Dictionary<string, string>
        {
            ["PATH"] = $"{hosts.Dist}:{Environment.GetEnvironmentVariable("PATH")}",
            ["TMPDIR"] = hosts.PathOf(""),
            ["DOTNET_CLI_TELEMETRY_OPTOUT"] = "1",
            ["DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE"] = "true",
        };
        ProgramProcess Start(string script) => hosts["laptop"].Start(
            script, "unshare", ["--pid", "--kill-child", "--mount-proc", "--wd", Programs.Root, "bash", "-c", script], environment);

        Assert.True(commands.Count >= atLeast, $"only {commands.Count} commands were found");
        List<ProgramProcess> background = [];
        try
        {
            foreach (Match match in commands)
            {
                var (command, expected) = (match.Groups["command"].Value, Word().Matches(match.Groups["output"].Value).Take(3));
                if (command.EndsWith('&') || command.EndsWith("& done", StringComparison.Ordinal))
                {
                    background.Add(Start($"{command}\nwait -n"));
                    if (command.Contains("--service ", StringComparison.Ordinal))
                        await background[^1].WaitForLineAsync("is now passing");
                    continue;
                }

                await Deployment.UntilAsync(command, async () =>
                {
                    background.ForEach(p => p.ThrowIfEnded());
                    await using var run = Start(command);
                    Assert.True(await run.WaitForExitAsync() == 0, run.Output);
                    Assert.All(expected, word => Assert.Contains(word.Value, run.Output, StringComparison.Ordinal));
                });
            }

            background.ForEach(p => p.ThrowIfEnded());
        }
        finally
        {
            background.ForEach(p => p.Send(Signal.Kill));
            await Task.WhenAll(background.Select(p => p.DisposeAsync().AsTask()));
        }
    }

    /// <summary>A prompt with its continuation lines, and the first line of its output.</summary>
    [GeneratedRegex(@"^(?<indent> *)\$ (?<command>(.*\\\n)*.*)(\n\k<indent>(?<output>[^$`\n].*))?", RegexOptions.Multiline)]
    private static partial Regex Command();

    [GeneratedRegex("[A-Za-z]{2,}")]
    private static partial Regex Word();
}
