namespace Konsul.Mesh.TestKit.Tests;

/// <summary>eng/test/verify.sh on a small table, whose suites report what a file says and note that they ran.</summary>
public sealed class VerifyScriptTests : IAsyncLifetime
{
    private const string Passing = "1 passed, 0 failed\n";

    private readonly ScratchRepository _repository = new(ScratchRepository.VerifyScripts);

    public async ValueTask InitializeAsync()
    {
        _repository.Write("eng/test/suites.sh", """
            native_inputs=(core/native.csproj) native_suites=(red)
            suite gate '' needs=nothing runs=alone command='echo gate >>artifacts/ran' -- eng .gitignore core
            suite red '' needs=nothing command='echo red >>artifacts/ran; cat red/result' -- red
            suite blue '' needs=nothing runs=alone command='echo blue >>artifacts/ran; sh blue/run' -- blue
            """);
        _repository.Write("core/native.csproj", "");
        _repository.Write("red/result", Passing);
        _repository.Write("red/source", "some code\n");
        _repository.Write("blue/run", $"echo {Passing}");
        await _repository.CommitAsync();
    }

    public ValueTask DisposeAsync()
    {
        _repository.Dispose();
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData("true", "gate")]
    [InlineData("echo more >>red/source", "gate red")]
    [InlineData("echo new >'red/naïve file'", "gate red")]
    [InlineData("rm red/source", "gate red")]
    [InlineData("chmod +x red/source", "gate red")]
    [InlineData("git mv red/source blue/source", "gate red blue")]
    public async Task Verify_AfterAnUncommittedChange_RunsTheSuitesOfBothItsSides(string change, string suites)
    {
        var status = await _repository.RunAsync($"{change}; git status --porcelain");

        Assert.Equal(suites, (await VerifyAsync()).Ran);
        Assert.Equal(status, await _repository.RunAsync("git status --porcelain"));
    }

    [Fact]
    public async Task Verify_SinceABranchThatMovedOn_IgnoresThatBranchsChanges()
    {
        await _repository.RunAsync("""
            git checkout -q -b other && echo >>blue/run && git commit -qam blue && git checkout -q main
            echo >>red/source && git commit -qam red
            """);

        var run = await VerifyAsync("SINCE=other");

        Assert.Equal("gate red", run.Ran);
        Assert.Matches("\ngate +passed\nred +passed\nblue +not affected$", run.Output);
    }

    [Fact]
    public async Task Verify_AfterAFailure_RunsTheOthersAndLaterRepeatsOnlyThatSuite()
    {
        _repository.Write("red/result", "3 passed, 1 failed\n");
        _repository.Write("blue/new", "");

        var first = await VerifyAsync();
        var second = await VerifyAsync();

        Assert.Equal((1, "gate red blue"), (first.Code, first.Ran));
        Assert.Equal((1, "red"), (second.Code, second.Ran));
        Assert.Matches("\nred +failed: 1 of 4\nblue +passed earlier, on the same inputs$", second.Output);
    }

    [Fact]
    public async Task Verify_AfterAPass_RepeatsItForAChangedInputAndNotForACommit()
    {
        await _repository.RunAsync("git tag base; echo >>red/source; echo >>blue/run");
        await VerifyAsync("SINCE=base");

        await _repository.CommitAsync();
        Assert.Equal("", (await VerifyAsync("SINCE=base")).Ran);

        _repository.Write("red/source", "other code");
        Assert.Equal("gate red", (await VerifyAsync("SINCE=base")).Ran);
        Assert.Equal("gate red blue", (await VerifyAsync(option: "--all")).Ran);
    }

    [Theory]
    [InlineData("echo 0 passed, 0 failed, 1 skipped", "skipped: this machine cannot run it")]
    [InlineData("echo 2 passed, 0 failed, 1 skipped", "passed, but 1 skipped")]
    [InlineData("echo 2 passed, 0 failed; exit 3", "failed: 1 of 3")]
    [InlineData("touch blue/edited", "passed")]
    public async Task Verify_AfterARunThatProvedTooLittle_RepeatsIt(string script, string outcome)
    {
        _repository.Write("blue/run", script);

        Assert.Matches($"\nblue +{outcome}$", (await VerifyAsync()).Output);

        await _repository.RunAsync("rm -f blue/edited");
        Assert.Equal("blue", (await VerifyAsync()).Ran);
    }

    [Theory]
    [InlineData("core/Json.cs", "[JsonSerializable(typeof(int))]")]
    [InlineData("core/native.csproj", "<Project/>")]
    public async Task Verify_AChangeThatTrimmingCouldBreak_NamesTheSuitesThatNeedTheNativePrograms(string path, string text)
    {
        await VerifyAsync(option: "--all");
        _repository.Write(path, text);

        var onJit = await VerifyAsync();
        var onNative = await VerifyAsync("NATIVE=1 DRY_RUN=1");

        Assert.Contains("Suites to run: gate red. Programs: jit.", onJit.Output, StringComparison.Ordinal);
        Assert.Contains($"{path} can break the native programs alone.", onJit.Output, StringComparison.Ordinal);
        Assert.Contains("Left for make test-all: red.", onJit.Output, StringComparison.Ordinal);
        Assert.Contains("Programs: native.", onNative.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("Left for", onNative.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Verify_OfOrdinaryCode_LeavesNothingForTheNativePrograms()
    {
        _repository.Write("core/Code.cs", "class Code;");

        Assert.DoesNotContain("Left for", (await VerifyAsync()).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Verify_OfSomeSuites_NamesThoseThatItLeftOut()
    {
        _repository.Write("red/new", "");

        var run = await VerifyAsync("SUITES=red");

        Assert.Equal("red", run.Ran);
        Assert.Matches("\ngate +affected, but left out by SUITES\nred +passed\nblue +not affected$", run.Output);
    }

    [Fact]
    public async Task Verify_OfANamedSuiteThatIsNotAffectedOrHasPassed_RunsIt()
    {
        Assert.Equal("blue", (await VerifyAsync("SUITES=blue")).Ran);
        Assert.Equal("blue", (await VerifyAsync("SUITES=blue")).Ran);
    }

    [Fact]
    public async Task Verify_WithAVariableThatWeakensASuite_DoesNotPassItOn()
    {
        _repository.Write("blue/run", "echo limits:$PROXY_LIMITS >>artifacts/ran");

        Assert.Equal("gate blue limits:", (await VerifyAsync("PROXY_LIMITS=none")).Ran);
    }

    [Fact]
    public async Task Verify_OnANewBranchWithoutAnUpstream_CountsItsCommits()
    {
        await _repository.RunAsync("git checkout -q -b feature && echo >>red/source && git commit -qam red");

        var run = await VerifyAsync();

        Assert.Equal("gate red", run.Ran);
        Assert.Contains("(change): 1.", run.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Verify_OfANewFileThatNoSuiteHas_NamesIt()
    {
        _repository.Write("green/source", "");
        _repository.Write("red/new", "");

        var output = (await VerifyAsync("DRY_RUN=1")).Output;

        Assert.Contains("\ngreen/source belongs to no suite in eng/test/suites.sh\nSuites to run", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Verify_WithSwitchesSetToZero_TakesThemAsOff()
    {
        var run = await VerifyAsync("NATIVE=0 DRY_RUN=0");

        Assert.Equal("gate", run.Ran);
        Assert.Contains("Programs: jit.", run.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("SINCE=nowhere", "SINCE=nowhere is no commit")]
    [InlineData("NATIVE=false", "NATIVE must be 1 or 0")]
    [InlineData("SUITES=green", "no suite \"green\"; use gate red blue")]
    public async Task Verify_WithAnUnknownName_RunsNothingAndSaysWhy(string variables, string message)
    {
        var run = await VerifyAsync(variables);

        Assert.Equal((64, ""), (run.Code, run.Ran));
        Assert.Contains(message, run.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("mkdir green; touch green/source; git add green", "green/source belongs to no suite")]
    [InlineData("rm -r blue", "blue' did not match")]
    public async Task Check_ATableThatIsOutOfDate_NamesThePath(string change, string message)
    {
        await _repository.RunAsync($"eng/test/verify.sh --check && {{ {change}; }}");

        var (code, output) = await _repository.TryRunAsync("LC_ALL=C eng/test/verify.sh --check");

        Assert.Equal(1, code);
        Assert.Contains(message, output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("suite green '' runs=often -- red", "the suite green has the unknown setting \"runs=often\"")]
    [InlineData("suite green '' red", "the suite green has the unknown setting \"red\"")]
    [InlineData("suite green '' needs=build", "the suite green has no inputs")]
    [InlineData("suite red '' -- red", "the suite red has two rows")]
    [InlineData("suite green '' runs=idle -- red", "the suite green is idle, so it starts before the programs are built")]
    [InlineData("suite green 'the mesh's tests' -- red", "unexpected EOF")]
    [InlineData("suite green '' -- project:Gone", "project:Gone names no project")]
    public async Task Verify_WithAMistakeInTheTable_RunsNothingAndNamesIt(string row, string message)
    {
        await _repository.RunAsync($"printf '\\n%s' \"{row}\" >>eng/test/suites.sh");

        var run = await VerifyAsync();

        Assert.Equal((65, ""), (run.Code, run.Ran));
        Assert.Contains(message, run.Output, StringComparison.Ordinal);
    }

    private async Task<(int Code, string Output, string Ran)> VerifyAsync(string variables = "", string option = "")
    {
        _repository.Write("artifacts/ran", "");
        var (code, output) = await _repository.TryRunAsync($"{variables} eng/test/verify.sh {option}");
        return (code, output, await _repository.RunAsync("xargs <artifacts/ran"));
    }
}
