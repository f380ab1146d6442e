namespace Konsul.Mesh.TestKit.Tests;

/// <summary>eng/build/library.sh with a stand-in for the SDK, whose packages hold the text of the file "source".</summary>
public sealed class LibraryScriptTests : IDisposable
{
    private const string Cached = "cache/konsul.mesh.client";

    private readonly ScratchRepository _repository = new("eng/build/library.sh", "eng/build/dotnet.sh");

    public LibraryScriptTests()
    {
        _repository.Write("source", "new code");
        _repository.Write("sdk/dotnet", """
            #!/bin/sh
            case $1 in
              nuget) echo "global-packages: $PWD/cache/" ;;
              pack) mkdir -p artifacts/packages && cp source "artifacts/packages/${2#client/}.1.2.0-RC.1.nupkg" ;;
            esac
            """);
    }

    public void Dispose() => _repository.Dispose();

    [Theory]
    [InlineData("old code", "1.1.0")]
    [InlineData("new code", "1.1.0 1.2.0-rc.1")]
    public async Task Pack_OfAVersionInNuGetsCache_RemovesOnlyAnOutdatedCopy(string cachedCode, string versionsLeft)
    {
        _repository.Write($"{Cached}/1.1.0/konsul.mesh.client.1.1.0.nupkg", "released code");
        _repository.Write($"{Cached}/1.2.0-rc.1/konsul.mesh.client.1.2.0-rc.1.nupkg", cachedCode);

        await PackAsync();

        Assert.Equal(versionsLeft, await _repository.RunAsync($"ls {Cached} | xargs"));
    }

    [Fact]
    public async Task Pack_AfterOneWithAspire_RenewsThatPackageToo()
    {
        await PackAsync("ASPIRE=1");
        _repository.Write("source", "newer code");

        await PackAsync();

        Assert.Equal("newer code", await _repository.RunAsync("cat artifacts/packages/Konsul.Mesh.Aspire.Hosting.*"));
    }

    private Task<string> PackAsync(string variables = "ASPIRE=") =>
        _repository.RunAsync($"chmod +x sdk/dotnet; PATH=$PWD/sdk:$PATH {variables} eng/build/library.sh");
}
