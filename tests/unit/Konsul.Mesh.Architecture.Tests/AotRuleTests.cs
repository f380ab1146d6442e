using System.Text.RegularExpressions;

namespace Konsul.Mesh.Architecture.Tests;

/// <summary>The rules of trimming and Native AOT are off in .globalconfig, so .editorconfig must switch each on for all sources.</summary>
public sealed partial class AotRuleTests
{
    private static readonly string EditorConfig = File.ReadAllText(Path.Combine(Repository.Root, ".editorconfig"));

    [Fact]
    public void RuleThatIsOffForGeneratedCode_IsAWarningInWrittenCode()
    {
        var globalConfig = File.ReadAllText(Path.Combine(Repository.Root, ".globalconfig"));
        var switchedOff = RulesWithSeverity(globalConfig, "none");

        Assert.Contains("IL2026", switchedOff);
        Assert.Equal(switchedOff, RulesWithSeverity(SectionOfRules().Match(EditorConfig).Groups["rules"].Value, "warning"));
    }

    [Fact]
    public void EveryFolderWithSources_HasTheRules()
    {
        var covered = SectionOfRules().Match(EditorConfig).Groups["folders"].Value.Split(',');
        var withSources = new DirectoryInfo(Repository.Root).EnumerateDirectories()
            .Select(folder => folder.Name)
            .Where(name => name is not ("artifacts" or "dist" or ".git"))
            .Where(name => Repository.Files("*.cs", name).Any());

        Assert.Equal(withSources.Order(StringComparer.Ordinal), covered);
    }

    private static string[] RulesWithSeverity(string config, string severity) =>
        [.. Rule().Matches(config).Where(rule => rule.Groups["severity"].Value == severity).Select(rule => rule.Groups["id"].Value)];

    [GeneratedRegex(@"^dotnet_diagnostic\.(?<id>\w+)\.severity = (?<severity>\w+)", RegexOptions.Multiline)]
    private static partial Regex Rule();

    [GeneratedRegex(@"\[\{(?<folders>[a-z,]+)\}/\*\*\.cs\]\s+(?<rules>dotnet_diagnostic\.IL[^\[]+)")]
    private static partial Regex SectionOfRules();
}
