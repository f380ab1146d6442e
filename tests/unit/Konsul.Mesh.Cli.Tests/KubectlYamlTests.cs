using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Cli.Tests;

/// <summary>Manifests are read as kubectl reads them. The expected values are those that kubectl 1.32 prints.</summary>
public sealed class KubectlYamlTests
{
    private const string Pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec: {containers: [{name: app}]}\nextra:\n";
    private const string Entry = "apiVersion: konsul.io/v1alpha1\nkind: ServiceDefaults\nmetadata: {name: web}\nspec:\n  protocol: http\n";

    [Theory]
    [InlineData("  a: |\n    \n    x\n", """{"a":"\nx\n"}""")]
    [InlineData("  a: |+\r\n    \r\n    \r\n    x\r\n\r\n  b: 1\r\n", """{"a":"\n\nx\n\n","b":1}""")]
    [InlineData("  a: >-\n      \n  b: 1\n", """{"a":"","b":1}""")]
    [InlineData("  a: |2\n       \n    x\n", """{"a":"   \nx\n"}""")]
    [InlineData("  a: |\n    x", """{"a":"x\n"}""")]
    [InlineData("  a:\n  |#c\n    x\n", """{"a":"x\n"}""")]
    [InlineData("  a: \"x\ny\n\"#c\n", """{"a":"x y "}""")]
    [InlineData("  a: \"it\\'s\"\n", """{"a":"it's"}""")]
    [InlineData("  a: [\n1,#c\n\t-, yes, 0755, 0X1F\n]\n", """{"a":[1,"-",true,493,31]}""")]
    [InlineData("  &k a: &v b\n  *v : *k\n", """{"a":"b","b":"a"}""")]
    [InlineData("  a: [!!int '2', !!bool 'true', !x 1, !!binary aGk=]\n", """{"a":[2,true,"1","hi"]}""")]
    [InlineData("  a: 1\n  a: 1\n", """{"a":1}""")]
    [InlineData("  <<: [{a: 1}, {a: 2, b: 2}]\n  <<: {c: 3}\n  b: 4\n", """{"a":1,"b":4,"c":3}""")]
    [InlineData("  a: 1\n---# Source: empty.yaml\n---\n\uFEFF# Only a comment\n", """{"a":1}""")]
    public async Task Manifest_IsReadAndWrittenBack_WithKubectlsValues(string extra, string expected)
    {
        var injected = await InjectAsync(Pod + extra);
        var validated = await ValidateAsync(Pod + extra + "\n---# Source: entry.yaml\n" + Entry);

        Assert.Equal((0, "Injected 1 workload.\n"), (injected.Code, injected.Error));
        Assert.Equal(JsonNode.Parse(expected)!.ToJsonString(), await ExtraOfAsync(Pod + extra));
        Assert.Equal(JsonNode.Parse(expected)!.ToJsonString(), await ExtraOfAsync(injected.Out));
        Assert.EndsWith("Pod is not a Consul resource\n1 entry is valid.\n", validated.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("# Source\n" + Pod + "  a: {x: 1}\n  a: {z: 2}\n", """{"a":{"z":2}}""")]
    [InlineData("---\n" + Pod + "  a: 1\n  <<: {a: 2}\n", """{"a":2}""")]
    [InlineData("{\n\t\"apiVersion\": \"v1\",\n\t\"kind\": \"A\",\n\n\n\"extra\": {\n\"a\": 1,\n\"a\": 2}}", """{"a":2}""")]
    public async Task RepeatedKey_LosesItsEarlierValue_WithAWarning(string manifest, string expected)
    {
        const string Warning = ":8: \"a\" is also set in line 7; this later value wins, as in kubectl\n";

        var (injected, validated) = (await InjectAsync(manifest), await ValidateAsync(manifest));
        var migrated = await CliRun.OfAsync(["migrate", "ingress", "-"], input: manifest);

        Assert.Equal((0, 0, expected), (injected.Code, validated.Code, await ExtraOfAsync(injected.Out)));
        Assert.All([injected, validated, migrated], run => Assert.Contains(Warning, run.Error, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Inject_DocumentThatItDoesNotChange_KeepsItsText()
    {
        const string ConfigMap = "apiVersion: v1\nkind: ConfigMap\ndata:\n  a: x\n  a: |\n    \n    y\n---# Source: pod.yaml\n";

        Assert.StartsWith(ConfigMap + "apiVersion: v1\n", (await InjectAsync(ConfigMap + Pod)).Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Entry + "  protocol: tcp\n", ":13: field \"protocol\" is specified more than once")]
    [InlineData("Kind: mesh\nKind: mesh\n", ":9: field \"Kind\" is specified more than once")]
    [InlineData(Pod + "  a: |\n    \n    x\n  b: c: d\n", ":16: invalid YAML")]
    [InlineData(Pod + "  a: \"x\ny\nz\"\n  b: [#]\n!  c:\n    |\n", ":16: invalid YAML")]
    [InlineData("apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {name: a}\n\nspec: 1\n", ":12: spec")]
    public async Task Validate_MistakeAfterAManifest_IsReportedAtItsLine(string document, string expected)
    {
        var run = await ValidateAsync(Pod + "  a: 1\n---\n" + document);

        Assert.Equal(65, run.Code);
        Assert.Contains(expected, run.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Validate_DefinitionThatNestsDeeperThanAnEntryMay_IsSkipped()
    {
        var schema = string.Concat(Enumerable.Repeat("{properties: ", 50)) + new string('}', 50);

        var run = await ValidateAsync($"apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nspec: {schema}\n---\n{Entry}");

        Assert.EndsWith("1 entry is valid.\n", run.Error, StringComparison.Ordinal);
    }

    private static Task<CliRun> InjectAsync(string input, params string[] flags) => CliRun.OfAsync(["inject", "-", .. flags], input: input);

    private static async Task<string> ExtraOfAsync(string manifest) =>
        JsonNode.Parse((await InjectAsync(manifest, "-o", "json")).Out)!["extra"]!.ToJsonString();

    private static async Task<CliRun> ValidateAsync(string text)
    {
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder.File("a.yaml"), text);
        return await CliRun.OfAsync(["validate", folder.File("a.yaml")]);
    }
}
