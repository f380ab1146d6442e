namespace Konsul.Mesh.TestKit.Tests;

/// <summary>eng/test/repeat.sh, with stand-ins that list each project's classes and note what they are asked to run.</summary>
public sealed class RepeatScriptTests : IAsyncLifetime
{
    private const string Unit = "tests/unit/Konsul.Mesh.Dns.Tests";
    private const string EndToEnd = "tests/e2e/Konsul.Mesh.EndToEnd.Tests";

    private readonly ScratchRepository _repository =
        new([.. ScratchRepository.VerifyScripts, "eng/test/repeat.sh", "eng/test/failures.sh"]);

    public async ValueTask InitializeAsync()
    {
        _repository.Write("eng/test/suites.sh", """
            suite e2e '' namespaces=others -- tests
            suite clients '' namespaces='Clients Dns' -- tests
            suite wan '' namespaces=Wan runs=alone -- tests
            """);
        await _repository.WriteScriptAsync("sdk/dotnet", """
            case $1 in
              *Dns*) printf 'Konsul.Mesh.Dns.Tests.%s\n' ZoneTests OldZoneTests ;;
              *) printf 'Konsul.Mesh.EndToEnd.Tests.%s\n' RoutingTests Dns.DigTests Wan.FailoverTests ;;
            esac
            """);
        await _repository.WriteScriptAsync("eng/test/xunit.sh", """
            echo "$*" >>artifacts/ran
            if [ "$(wc -l <artifacts/ran)" = "${FAILING_RUN:-0}" ]; then echo '0 passed, 1 failed'; else echo '1 passed, 0 failed'; fi
            """);
        _repository.Write($"{Unit}/OldZoneTests.cs", "public sealed class OldZoneTests;");
        _repository.Write($"{Unit}/RemovedTests.cs", "public sealed class RemovedTests;");
        _repository.Write("artifacts/ran", "");
        await _repository.CommitAsync();
    }

    public ValueTask DisposeAsync()
    {
        _repository.Dispose();
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData($"{Unit}/ZoneTests.Ipv6.cs", "ZoneTests", "Konsul.Mesh.Dns.Tests -- -class Konsul.Mesh.Dns.Tests.ZoneTests")]
    [InlineData($"{EndToEnd}/RoutingTests.cs", "RoutingTests", "e2e -- -class Konsul.Mesh.EndToEnd.Tests.RoutingTests")]
    [InlineData($"{EndToEnd}/Dns/DigTests.cs", "DigTests", "clients -- -class Konsul.Mesh.EndToEnd.Tests.Dns.DigTests")]
    public async Task Repeat_ANewClass_RunsItAloneInEveryRound(string path, string name, string run)
    {
        _repository.Write(path, $"namespace Any;\n\npublic sealed partial class {name}(Fixture fixture)\n{{\n}}\n");
        await _repository.RunAsync($"rm {Unit}/RemovedTests.cs");

        var (code, output, ran) = await RepeatAsync("ROUNDS=2");

        Assert.Equal((0, $"{run}\n{run}"), (code, ran));
        Assert.EndsWith("2 passed, 0 failed", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("FAILING_RUN=2", 1, "in 2 of 5 rounds")]
    [InlineData("MINUTES=0", 0, "in 1 of 5 rounds")]
    public async Task Repeat_AfterAFailureOrItsTime_StartsNoFurtherRound(string variables, int expectedCode, string rounds)
    {
        await _repository.RunAsync($"echo >>{Unit}/OldZoneTests.cs");

        var (code, output, _) = await RepeatAsync(variables);

        Assert.Equal(expectedCode, code);
        Assert.Contains($"Ran 1 test classes beside busy loops, {rounds}.", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData($"{Unit}/Zones.cs", "Zones", "No test class is to be repeated.")]
    [InlineData($"{EndToEnd}/Wan/FailoverTests.cs", "FailoverTests", "the suite wan needs the machine to itself")]
    public async Task Repeat_AHelperOrAClassWithDeadlines_RunsNothingAndSaysSo(string path, string name, string message)
    {
        _repository.Write(path, $"public sealed class {name};");

        var (code, output, ran) = await RepeatAsync();

        Assert.Equal((0, ""), (code, ran));
        Assert.Contains(message, output, StringComparison.Ordinal);
    }

    private async Task<(int Code, string Output, string Ran)> RepeatAsync(string variables = "")
    {
        var (code, output) = await _repository.TryRunAsync($"PATH=$PWD/sdk:$PATH NO_BUILD=1 {variables} eng/test/repeat.sh");
        return (code, output, await _repository.RunAsync("cat artifacts/ran"));
    }
}
