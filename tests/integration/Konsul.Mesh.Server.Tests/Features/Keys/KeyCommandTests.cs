using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Features.Keys;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Server.Tests.Features.Keys;

public sealed class KeyCommandTests
{
    private const string Key = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
    private const string KeyId = "630dcd2966c43366";

    [Theory]
    [InlineData(Key, 1)]
    [InlineData("AAECAwQFBgcICQoLDA0O\nDxAREhMUFRYXGBkaGxwdHh8=\n", 1)]
    [InlineData($"# new\r\n {Key} \r\n\r\n{Key}\r\n", 2)]
    public void Parse_Text_HasTheKeys(string text, int count) =>
        Assert.Equal(Enumerable.Repeat(KeyId, count), KeyEncryptionKey.Parse(text).Select(k => k.Id));

    [Fact]
    public void From_Quotes_GroupWordsAndNothingIsExpanded() => Assert.Equal(
        ["/opt/my kms", "--context", "a=1,b=$HOME", "x \"y\"", "|", ""],
        Settings("--ca-kek-command", "\"/opt/my kms\"  --context a=1,b=$HOME x' \"y\"' '|' ''").Arguments.AsEnumerable());

    [Theory]
    [InlineData("unclosed quote", "--ca-kek-command", "kms 'a")]
    [InlineData("without a shell", "--ca-kek-command", "kms | base64")]
    [InlineData("names no program", "--ca-kek-command", "''")]
    [InlineData("cannot be used with --ca-kek-file", "--ca-kek-command", "kms", "--ca-kek-file", "kek")]
    [InlineData("greater than 0", "--ca-kek-command", "kms", "--ca-kek-command-timeout", "0s")]
    [InlineData("requires --ca-kek-command", "--ca-kek-command-timeout", "5s")]
    public void From_BadOptions_NamesTheCause(string error, params string[] arguments) =>
        Assert.Contains(error, Assert.Throws<StartupException>(() => Settings(arguments)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData($"sh -c 'echo {Key}; echo denied {Key} >&2; exit 3'", 69, "(sh) exited with code 3: denied [redacted]")]
    [InlineData($"echo Plaintext: {Key}", 65, "not valid base64")]
    [InlineData($"sh -c 'echo {Key}; echo {Key} | base64'", 65, "line 2: expected 32 bytes, got 45")]
    [InlineData("true", 65, "expected 32 bytes, got 0")]
    [InlineData("head -c 200000 /dev/zero", 65, "the output exceeds 64 KiB")]
    [InlineData($"/missing/kms {Key}", 65, "cannot run --ca-kek-command (/missing/kms): No such file or directory")]
    public async Task Load_FailingCommand_NamesTheCauseButNotTheKey(string command, int exitCode, string error)
    {
        var source = new KeyCommand(Settings("--ca-kek-command", command), new ManualTimeProvider());

        var failure = await Assert.ThrowsAsync<StartupException>(() => source.LoadAsync(default));

        Assert.EndsWith(error, failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(Key[..12], failure.ToString(), StringComparison.Ordinal);
        Assert.Equal(exitCode, failure.ExitCode);
    }

    [Fact]
    public async Task Load_HangingCommand_TimesOut()
    {
        var time = new ManualTimeProvider();
        var loading = new KeyCommand(Settings("--ca-kek-command", "sleep 120"), time).LoadAsync(default);

        await time.FireAsync(TimeSpan.FromSeconds(30));

        var failure = await Assert.ThrowsAsync<StartupException>(() => loading);
        Assert.Equal("--ca-kek-command (sleep) timed out after 30s", failure.Message);
    }

    private static KekCommandSettings Settings(params string[] arguments) => KekCommandSettings.From(
        ServerOptions.Schema.Parse(new ProcessEnvironment(arguments, new Dictionary<string, string>(), Stream.Null, Stream.Null)).Values!)!;
}
