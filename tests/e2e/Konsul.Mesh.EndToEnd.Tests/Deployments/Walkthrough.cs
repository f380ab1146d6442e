using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit.Network;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Deployments;

/// <summary>Runs the commands that follow a <c>$</c> prompt on a page, in a network namespace where the default ports are free.</summary>
internal sealed partial class Walkthrough(Hosts hosts, string directory, Dictionary<string, string> environment)
{
    public const string HostName = "laptop";

    /// <summary>Whether a command gets only one try, unless it follows a <c>sleep</c>, which a busy machine may find too short.</summary>
    public bool IsStrict { get; init; }

    /// <summary>The options of unshare for each command. With the default, nothing that a command starts outlives it.</summary>
    public string[] Isolation { get; init; } = ["--pid", "--kill-child", "--mount-proc"];

    /// <summary>Runs in the shell of each command, before it.</summary>
    public string Setup { get; init; } = "true";

    /// <summary>Does what the page tells its reader in words.</summary>
    public Action<string>? AfterCommand { get; set; }

    /// <summary>Words that the reader replaces, each with a pattern whose group finds its value in an earlier output.</summary>
    public Dictionary<string, Regex> Placeholders { get; } = [];

    public static string Read(string page) => File.ReadAllText(Path.Combine(Programs.Root, page));

    /// <summary>Each command must succeed, and <paramref name="assertOutput"/> must accept it for the output shown.</summary>
    public async Task RunAsync(string markdown, int atLeast, Action<string, ProgramProcess> assertOutput)
    {
        var commands = Command().Matches(markdown);
        Assert.True(commands.Count >= atLeast, $"only {commands.Count} commands were found");

        // Each command has its own shell, which first replays the earlier commands that change the shell.
        var prelude = $"{Setup} || exit\n";
        ProgramProcess Start(string script) => hosts[HostName].Start(
            script, "unshare", [.. Isolation, "--wd", directory, "bash", "-c", prelude + script], environment);

        List<ProgramProcess> background = [];
        try
        {
            var previous = "";
            Dictionary<string, string> values = [];
            foreach (Match match in commands)
            {
                var command = values.Aggregate(
                    match.Groups["command"].Value, (text, value) => text.Replace(value.Key, value.Value, StringComparison.Ordinal));
                var mayRepeat = !IsStrict || previous.StartsWith("sleep ", StringComparison.Ordinal);
                previous = command;
                if (command.Split(' ')[0] is "cd" or "export" or ".")
                {
                    prelude += $"{command} || exit\n";
                    continue;
                }

                // These name the jobs of the reader's shell. The background commands are stopped below instead.
                if (command.Split(' ') is ["kill" or "wait", ['%', ..], ..])
                    continue;

                if (command.EndsWith('&') || command.EndsWith("& done", StringComparison.Ordinal))
                {
                    background.Add(Start($"{command}\nwait -n"));
                    if (!IsStrict && command.Contains("--service ", StringComparison.Ordinal))
                        await background[^1].WaitForLineAsync("is now passing");
                    continue;
                }

                await (mayRepeat ? Deployment.UntilAsync(command, RunOnceAsync) : RunOnceAsync());
                AfterCommand?.Invoke(command);

                async Task RunOnceAsync()
                {
                    background.ForEach(p => p.ThrowIfEnded());
                    await using var run = Start(command);
                    Assert.True(await run.WaitForExitAsync() == 0, $"$ {command}\n{run.Output}");
                    assertOutput(match.Groups["output"].Value.Trim(), run);
                    foreach (var (word, pattern) in Placeholders)
                    {
                        if (pattern.Match(run.Output) is { Success: true } found)
                            values[word] = found.Groups[1].Value;
                    }
                }
            }

            background.ForEach(p => p.ThrowIfEnded());
        }
        finally
        {
            background.ForEach(p => p.Send(Signal.Kill));
            await Task.WhenAll(background.Select(p => p.DisposeAsync().AsTask()));
        }
    }

    /// <summary>A prompt with its here-document or continuation lines, and its output.</summary>
    [GeneratedRegex(
        @"^(?<indent> *)\$ (?<command>.*<<'?(?<end>[A-Z]+)'?\n(.*\n)*?\k<end>$|(.*\\\n)*.*)(?<output>(\n\k<indent>(?! *\$ )[^`\n].*)*)",
        RegexOptions.Multiline)]
    private static partial Regex Command();
}
