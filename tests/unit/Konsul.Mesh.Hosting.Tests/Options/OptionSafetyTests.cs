using System.Text;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Hosting.Tests.Options;

public sealed class OptionSafetyTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData(true, "--acl-enabled", "true")]
    [InlineData(false, "--acl-enabled", "false")]
    [InlineData(true, "--acl-enabled", "--name", "false")]
    [InlineData(true, "--acl-enabled")]
    public void Parse_BooleanFlag_TakesAFollowingValue(bool expected, params string[] arguments) =>
        Assert.Equal(expected, Parse("", arguments).Flag("acl-enabled"));

    [Theory]
    [InlineData("acl_enabled:\n", "line 1: acl_enabled is empty")]
    [InlineData("name: a\nacl_enabled: \"\"\n", "line 2: acl_enabled is empty")]
    [InlineData("allow: ~\n", "line 1: allow is empty")]
    [InlineData("allow:\n  -\n", "line 1: allow is empty")]
    public void Parse_EmptyProtectionInTheFile_IsRejected(string yaml, string message) => AssertRejected(64, message, () => Parse(yaml));

    [Theory]
    [InlineData("KONSUL_ACL_ENABLED", "")]
    [InlineData("KONSUL_ALLOW", " , ")]
    public void Parse_EmptyProtectionVariable_IsRejected(string name, string value) =>
        AssertRejected(64, $"environment variable {name} is empty", () => Parse("", [], new() { [name] = value }));

    [Fact]
    public void Parse_EmptyProtectionFlag_DoesNotOverrideTheFile() =>
        AssertRejected(64, "option --allow is empty", () => Parse("allow: [a]", ["--allow="]));

    [Fact]
    public void Parse_StrayLongUrl_HidesItsPassword() => Assert.DoesNotContain(
        "secret",
        Assert.Throws<StartupException>(() => Parse("", [$"redis://user:secret{new string('x', 80)}@host"])).Message,
        StringComparison.Ordinal);

    [Fact]
    public void Parse_EmptyButHarmless_IsUnset()
    {
        var values = Parse("acl_enabled: true\nallow: []\nname:\n", [], new() { ["KONSUL_ACL_ENABLED"] = "", ["KONSUL_NAME"] = "" });

        Assert.Equal((true, false, false), (values.Flag("acl-enabled"), values.IsSet("allow"), values.IsSet("name")));
    }

    [Theory]
    [InlineData("[")]
    [InlineData("{a: ")]
    [InlineData("- ")]
    [InlineData("? ")]
    public void Parse_DeepNesting_IsRejected(string level) =>
        AssertRejected(65, "more than 32 levels of nesting", () => Parse(string.Concat(Enumerable.Repeat(level, 100_000))));

    [Fact]
    public void Parse_AliasBomb_IsRejected()
    {
        var levels = Enumerable.Range(1, 30).Select(i => $"? &a{i} [*a{i - 1}, *a{i - 1}]\n: x\n");

        AssertRejected(65, "aliases that expand to over 1 MiB", () => Parse("name: &a0 x\n" + string.Concat(levels)));
        Assert.Equal(["x", "y"], Parse("name: &a x\nallow: [*a, y]").List("allow"));
    }

    [Fact]
    public void Parse_OversizedFile_IsRejected() =>
        AssertRejected(65, "larger than 1048576 bytes", () => Parse(new string('#', (1 << 20) + 1)));

    [Fact]
    public void Parse_TabIndentation_NamesItsLine() =>
        AssertRejected(65, "line 3: invalid YAML: a tab is used for indentation", () => Parse("name: a\nallow:\n\t- b\n"));

    [Fact]
    public void Parse_Latin1_IsRejectedAtItsLine()
    {
        AssertRejected(65, "line 1: invalid UTF-8", () => Parse("name: a # Köln\n", encoding: Encoding.Latin1));
        AssertRejected(65, "line 1: invalid UTF-8", () => Parse("name: \"room #1, Köln\"\n", encoding: Encoding.Latin1));
        AssertRejected(65, "line 2: invalid UTF-8", () => Parse("\nname: Köln\n", encoding: Encoding.Latin1));
    }

    [Fact]
    public void Parse_ChoiceInAnotherCase_IsReadAsDeclared() => Assert.All(
        [Parse("log_format: JSON"), Parse("", ["--log-format=Json"]), Parse("", [], new() { ["KONSUL_LOG_FORMAT"] = "JSON" })],
        values => Assert.Equal("json", values.Text("log-format")));

    [Theory]
    [InlineData("#\u00A0\nname:\u00A0a\n", 65)]
    [InlineData("allow: a\nname:\u00A0a\nacl_enabled: true\n", 65)]
    [InlineData("allow: a\nname\u00A0: a\n", 64)]
    [InlineData("acl:\n\u00A0\u00A0enabled: true\n", 64)]
    public void Parse_NoBreakSpace_IsNamed(string yaml, int code) => AssertRejected(code, "line 2 has a no-break space", () => Parse(yaml));

    [Fact]
    public void Parse_NoBreakSpaceAfterAValue_Warns() => Assert.Contains(
        "name starts or ends with a no-break space", Assert.Single(Parse("name: a\u00A0").Warnings), StringComparison.Ordinal);

    private static void AssertRejected(int exitCode, string message, Func<OptionValues> parse)
    {
        var error = Assert.Throws<StartupException>(parse);
        Assert.Contains(message, error.Message, StringComparison.Ordinal);
        Assert.Equal(exitCode, error.ExitCode);
    }

    private OptionValues Parse(
        string yaml, string[]? arguments = null, Dictionary<string, string>? variables = null, Encoding? encoding = null)
    {
        File.WriteAllBytes(_file, (encoding ?? Encoding.UTF8).GetBytes(yaml));
        return new OptionSchema("test", "A test", "1").AddCommon()
            .Add(OptionSpec.Flag("acl-enabled", "ACLs"), OptionSpec.List("allow", "Networks"), OptionSpec.Text("name", "Name"))
            .RequireValue("acl-enabled", "allow")
            .Parse(new ProcessEnvironment(["--config", _file, .. arguments ?? []], variables ?? [], Stream.Null, Stream.Null)).Values!;
    }
}
