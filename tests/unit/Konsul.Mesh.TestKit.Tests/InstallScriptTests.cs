using System.Runtime.InteropServices;

namespace Konsul.Mesh.TestKit.Tests;

/// <summary>eng/build/install.sh, with a stand-in for the compiler that leaves the file "compiled".</summary>
public sealed class InstallScriptTests : IDisposable
{
    /// <summary>Makes glibc treat the processor as one without SSE4.2, such as QEMU's qemu64.</summary>
    private const string OldProcessor = "GLIBC_TUNABLES=glibc.cpu.hwcaps=-SSE4_2";

    private readonly ScratchRepository _repository =
        new("eng/build/install.sh", "deploy/systemd/server.yaml", "deploy/systemd/konsul-server.service");

    public void Dispose() => _repository.Dispose();

    [Fact]
    public async Task Install_OnAProcessorWithoutX86V2_CompilesAndReplacesNothing()
    {
        Assert.SkipUnless(RuntimeInformation.OSArchitecture == Architecture.X64, "this machine is not x86-64");
        _repository.Write("prefix/bin/konsul-server", "the running version");

        var (code, output) = await InstallAsync($"{OldProcessor} PREFIX=$PWD/prefix");

        Assert.Equal(69, code);
        Assert.Contains("lacks x86-64-v2", output, StringComparison.Ordinal);
        Assert.Equal("the running version", await _repository.RunAsync("test ! -e compiled && cat prefix/bin/*"));
    }

    [Theory]
    [InlineData("PREFIX=$PWD/prefix", "prefix")]
    [InlineData($"{OldProcessor} DESTDIR=$PWD/staged PREFIX=/opt", "staged/opt")]
    public async Task Install_OnThisProcessorOrForAnotherMachine_CopiesThePrograms(string variables, string folder)
    {
        var (code, output) = await InstallAsync(variables);

        Assert.True(code == 0, output);
        Assert.Equal("konsul-proxy konsul-server konsulctl", await _repository.RunAsync($"LC_ALL=C ls {folder}/bin | xargs"));
    }

    private async Task<(int Code, string Output)> InstallAsync(string variables)
    {
        await _repository.WriteScriptAsync("eng/build/dist.sh", """
            touch compiled
            for program in konsul-server konsul-proxy konsulctl; do install -D /bin/true dist/bin/$program; done
            """);
        return await _repository.TryRunAsync($"unset DESTDIR; {variables} eng/build/install.sh");
    }
}
