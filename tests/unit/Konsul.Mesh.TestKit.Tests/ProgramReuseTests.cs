using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.TestKit.Tests;

/// <summary>eng/build/dist.sh reuses a compiled program until one of its sources changes, and then stamps the commit in.</summary>
public sealed partial class ProgramReuseTests
{
    [Theory]
    [InlineData("konsul-server")]
    [InlineData("konsul-proxy")]
    [InlineData("konsulctl")]
    [InlineData("konsul-controller")]
    [InlineData("konsul-cni")]
    public async Task Inputs_OfAProgram_HaveEveryPathThatItsProjectsName(string program)
    {
        var inputs = await LinesAsync($"inputs_of {program}");

        var projects = inputs.Select(input => Path.Combine(Programs.Root, input)).Where(Directory.Exists)
            .SelectMany(folder => Directory.GetFiles(folder, "*.csproj")).ToList();
        var named = projects.SelectMany(project => OutsidePath().Matches(File.ReadAllText(project))
            .Select(path => Path.GetRelativePath(Programs.Root, Path.GetFullPath(path.Value, Path.GetDirectoryName(project)!))));
        Assert.Contains(projects, project => File.ReadAllText(project).Contains($">{program}</AssemblyName>", StringComparison.Ordinal));
        Assert.All(named, path => Assert.Contains(inputs, input => path.StartsWith($"{input}/", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Sources_OfTheServer_HaveItsUiAndNoPageTestOrOtherProgram()
    {
        var files = (await LinesAsync("source_checksums konsul-server")).Select(line => line.Split(' ', 3)[2]).ToList();

        Assert.Contains("ui/src/main.tsx", files);
        Assert.DoesNotContain(files, file => Regex.IsMatch(file, @"\.md$|^(tests|docs|cli|ui/tests|ui/dist)/|Konsul\.Mesh\.Kubernetes/"));
    }

    [Theory]
    [InlineData("0123456789abcdef0123456789abcdef01234567", "0123456789ab")]
    [InlineData("v1.2+local", "v1.2+local")]
    [InlineData("", "")]
    public async Task Stamp_ACommit_ReplacesThePlaceholderAndKeepsTheSize(string commit, string shown)
    {
        using var repository = new ScratchRepository("eng/build/stamp.sh");
        var placeholder = await repository.RunAsync("eng/build/stamp.sh --placeholder");
        repository.Write("program", $"é\0{placeholder}\0end");

        var stamped = await repository.RunAsync($"eng/build/stamp.sh '{commit}' program && cat program");

        Assert.Equal($"é\0{shown.PadRight(placeholder.Length)}\0end", stamped);
    }

    [Theory]
    [InlineData("'\"quoted\"'", "the commit must be")]
    [InlineData("abc1234", "has no placeholder")]
    public async Task Stamp_WhatItCannotWrite_FailsAndSaysWhy(string commit, string message)
    {
        using var repository = new ScratchRepository("eng/build/stamp.sh");
        repository.Write("program", "stamped already");

        var (code, output) = await repository.TryRunAsync($"eng/build/stamp.sh {commit} program");

        Assert.NotEqual(0, code);
        Assert.Contains(message, output, StringComparison.Ordinal);
    }

    private static async Task<string[]> LinesAsync(string command)
    {
        var (code, output) = await ScratchRepository.RunInAsync(Programs.Root, $"set -eu; . eng/build/program-inputs.sh; {command}");
        Assert.True(code == 0, output);
        return output.Split('\n');
    }

    [GeneratedRegex("""(?<=(Include|Project)=")\.\./[^"]+""")]
    private static partial Regex OutsidePath();
}
