using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.TestKit.Tests;

/// <summary>A Git repository in a temporary folder, with copies of some of this checkout's scripts.</summary>
internal sealed class ScratchRepository : IDisposable
{
    /// <summary>eng/test/verify.sh with what it sources, but for the table of suites.</summary>
    public static readonly string[] VerifyScripts =
    [
        "eng/test/verify.sh", "eng/test/changes.sh", "eng/test/idle.sh", "eng/test/schedule.sh", "eng/test/steps.sh", "eng/test/table.sh",
        "eng/build/program-inputs.sh",
    ];

    private readonly TemporaryFolder _folder = new();

    public ScratchRepository(params string[] scripts)
    {
        foreach (var script in scripts)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(_folder.File(script))!);
            File.Copy(Path.Combine(Programs.Root, script), _folder.File(script));
        }

        Write(".gitignore", "artifacts/\n");
    }

    /// <summary>Runs Bash without the caller's Git settings, or the variables that make passes to the scripts.</summary>
    public static async Task<(int Code, string Output)> RunInAsync(string folder, string script)
    {
        const string Prelude = """
            unset "${!GIT_@}" SINCE SUITES NATIVE DRY_RUN NO_BUILD ROUNDS MINUTES
            export GIT_CONFIG_GLOBAL=/dev/null GIT_{AUTHOR,COMMITTER}_NAME=test GIT_{AUTHOR,COMMITTER}_EMAIL=test@example.com
            export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=safe.directory GIT_CONFIG_VALUE_0='*'
            exec 2>&1
            """;
        await using var bash = ProgramProcess.Start("bash", "bash", ["-c", $"{Prelude}\n{script}"], workingDirectory: folder);
        return (await bash.WaitForExitAsync(), bash.Output);
    }

    public void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(_folder.File(path))!);
        File.WriteAllText(_folder.File(path), text);
    }

    /// <summary>Writes a shell script that stands in for a program.</summary>
    public async Task WriteScriptAsync(string path, string commands)
    {
        Write(path, $"#!/usr/bin/env bash\n{commands}\n");
        await RunAsync($"chmod +x '{path}'");
    }

    public Task<(int Code, string Output)> TryRunAsync(string script) => RunInAsync(_folder.Path, script);

    public async Task<string> RunAsync(string script)
    {
        var (code, output) = await TryRunAsync(script);
        Assert.True(code == 0, $"{script} exited with {code}:\n{output}");
        return output;
    }

    public Task CommitAsync() => RunAsync("git init -q -b main && git add -A && git commit -q -m change");

    public void Dispose() => _folder.Dispose();
}
