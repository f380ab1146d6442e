namespace Konsul.Mesh.TestKit.Tests;

/// <summary>When eng/test/verify.sh runs a suite, and on what. Stand-ins for the builds note that they ran, as the suites do.</summary>
public sealed class VerifyScheduleTests : IAsyncLifetime
{
    private readonly ScratchRepository _repository = new(ScratchRepository.VerifyScripts);

    public async ValueTask InitializeAsync()
    {
        _repository.Write("Makefile", "build:\n");
        await _repository.WriteScriptAsync("eng/tools/install-test-tools.sh", "");
        await _repository.WriteScriptAsync("eng/test/programs-under-test.sh", "echo \"$1\" >>artifacts/ran");
    }

    public ValueTask DisposeAsync()
    {
        _repository.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Verify_AChangeThatAffectsPods_LeavesThemForTestAllUntilTheyHavePassed()
    {
        await CommitTableAsync("""
            suite plain '' command='echo plain >>artifacts/ran' -- source
            suite pods '' needs=images runs=alone command='echo pods >>artifacts/ran' -- source
            """);
        _repository.Write("source", "changed");

        var byDefault = await VerifyAsync();
        var advised = await VerifyAsync(byDefault.Output.Split("To run them now: make verify ")[1]);
        var afterwards = await VerifyAsync();

        Assert.Equal("jit plain", byDefault.Ran);
        Assert.Matches("\npods +affected, and left for make test-all\nLeft for make test-all: pods\\.", byDefault.Output);
        Assert.Equal("native pods", advised.Ran);
        Assert.Matches("\npods +passed earlier, on the same inputs$", afterwards.Output);
    }

    [Fact]
    public async Task Verify_ASuiteThatRunsAlone_OverlapsNoOther()
    {
        await _repository.WriteScriptAsync("exclusive", "mkdir artifacts/lock && sleep 0.2 && rmdir artifacts/lock");
        await CommitTableAsync("""
            suite early '' needs=build command=./exclusive -- source
            suite late '' command=./exclusive -- source
            suite quick '' command=true -- source
            suite first '' runs=alone command=./exclusive -- source
            suite second '' runs=alone command=./exclusive -- source
            """);

        var run = await VerifyAsync(option: "--all");

        Assert.Matches("\nearly +passed\nlate +passed\nquick +passed\nfirst +passed\nsecond +passed$", run.Output);
    }

    [Fact]
    public async Task Verify_AnIdleSuite_RunsBesideOneThatRunsAloneAndIsAwaited()
    {
        // An idle process may not run at all on a busy machine, so only the arguments of its launcher are checked here.
        await _repository.WriteScriptAsync("eng/test/idle.sh", "echo idle >>artifacts/ran; exec \"$@\"");
        await _repository.WriteScriptAsync("await", "until grep -q \"$1\" artifacts/ran; do sleep 0.05; done; echo \"$2\" >>artifacts/ran");
        await _repository.WriteScriptAsync("eng/test/programs-under-test.sh", "");
        await CommitTableAsync("""
            suite patient '' needs=build runs=idle command='./await timed patient' -- source
            suite timed '' runs=alone command='./await idle timed' -- source
            """);

        var run = await VerifyAsync(option: "--all");

        Assert.Equal("idle timed patient", run.Ran);
        Assert.Matches("\npatient +passed\ntimed +passed$", run.Output);
    }

    [Fact]
    public async Task Verify_ASuiteThatRunsTheNewestRelease_WaitsForItsBuild()
    {
        await _repository.WriteScriptAsync("eng/tools/prepare.sh", "./await other && echo \"$@\" >>artifacts/ran");
        await _repository.WriteScriptAsync("await", "until grep -q \"$1\" artifacts/ran; do sleep 0.05; done");
        await CommitTableAsync("""
            suite other '' runs=alone command='echo other >>artifacts/ran' -- source
            suite upgrade '' old_release=programs command='echo upgrade >>artifacts/ran' -- source
            """);

        Assert.Equal("native other release upgrade", (await VerifyAsync(option: "--all")).Ran);
    }

    [Fact]
    public async Task Verify_NightlySuitesAndThoseForAChange_RunOnlyWhenTheyAreDue()
    {
        await CommitTableAsync("""
            suite repeat '' needs=nothing when=change command='echo "since-$SINCE" >>artifacts/ran' -- source
            suite audit '' needs=nothing when=nightly command='echo audit >>artifacts/ran' -- source
            """);
        var commit = await _repository.RunAsync("git rev-parse HEAD");
        _repository.Write("source", "changed");

        Assert.Equal("", (await VerifyAsync(option: "--all")).Ran);
        Assert.Equal($"since-{commit}", (await VerifyAsync()).Ran);
    }

    private Task CommitTableAsync(string rows)
    {
        _repository.Write("eng/test/suites.sh", $"""
            native_inputs=(global.json) native_suites=()
            suite gate '' needs=nothing runs=alone command=true -- eng
            {rows}
            """);
        return _repository.CommitAsync();
    }

    private async Task<(string Output, string Ran)> VerifyAsync(string variables = "", string option = "")
    {
        _repository.Write("artifacts/ran", "");
        var output = await _repository.RunAsync($"{variables} eng/test/verify.sh {option}");
        return (output, await _repository.RunAsync("xargs <artifacts/ran"));
    }
}
