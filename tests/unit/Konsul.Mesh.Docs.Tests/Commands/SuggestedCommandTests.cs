namespace Konsul.Mesh.Docs.Tests.Commands;

public sealed class SuggestedCommandTests : IDisposable
{
    private static readonly string[] Folders =
        ["agent", "ca", "cli", "client", "controlplane", "core", "deploy", "docs", "proxy", "ui/src"];
    private static readonly string[] Extensions = [".cs", ".ts", ".tsx", ".md", ".yml", ".yaml", ".json", ".txt", ".tpl", ".service"];
    private static readonly string[] Verbs = [.. UsageChecker.Cli.Subcommands.Select(command => command.Name)];

    private readonly UsageChecker _checker = new();

    public void Dispose() => _checker.Dispose();

    [Fact]
    public async Task EveryCommand_InAMessageOrGuide_PassesItsUsageChecks()
    {
        // konsulctl.md holds synopses, which are generated from the parser.
        var commands = (
            from file in Folders.SelectMany(f => Directory.GetFiles(Path.Combine(ReferencePage.Root, f), "*", SearchOption.AllDirectories))
                .Append(Path.Combine(ReferencePage.Root, "README.md"))
            where Extensions.Contains(Path.GetExtension(file)) && Path.GetFileName(file) != "konsulctl.md"
            from command in SuggestedCommand.In(File.ReadAllText(file), Path.GetExtension(file), Verbs)
            select (File: Path.GetRelativePath(ReferencePage.Root, file), Command: command)).ToList();
        var failures = new List<string>();
        foreach (var (file, command) in commands)
        {
            if (await _checker.CheckAsync(command) is { } error)
                failures.Add($"{file}: `{command}`: {error}");
        }

        Assert.True(failures.Count == 0, $"{failures.Count} of {commands.Count} commands fail:\n{string.Join('\n', failures)}");
        Assert.Empty(".cs .tsx .md .yml .txt .service".Split(' ').Except(commands.Select(c => Path.GetExtension(c.File))));
    }

    [Theory]
    [InlineData(".cs", "$\"Run `konsulctl tap --from {source} \"\n + $\"--to {destination}` to see them.\"", "Required argument")]
    [InlineData(".cs", "\"remove it with konsulctl raft remove-peer --id a --address b:1, or wait\"", "exactly one of")]
    [InlineData(".cs", "\"Version to restore (see kv version)\"", "\"version\"")]
    [InlineData(".cs", "\"start konsul-server with --audit-log\"", "--audit-log")]
    [InlineData(".tsx", "<Empty command={`konsulctl intention create SOURCE ${shellWord(name)}`}>", "--allow")]
    [InlineData(".yml", "fix: Run `konsulctl explain` on the call.", "Required argument")]
    [InlineData(".txt", "  {{ $kubectl }} exec konsul-server-0 -- konsulctl servic list", "\"servic\"")]
    [InlineData(".md", "Back up with `kv export --recurse`.", "--recurse")]
    [InlineData(".md", "```sh\nkonsul-proxy sidecar --sidecar-for web \\\n  --trace-sample-ratio 1 &\n```", "requires --trace-endpoint")]
    public async Task WrongCommand_IsFound(string extension, string text, string error) => Assert.Contains(
        error, await _checker.CheckAsync(Assert.Single(SuggestedCommand.In(text, extension, Verbs))), StringComparison.Ordinal);
}
