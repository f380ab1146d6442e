namespace Konsul.Mesh.TestKit.Tests;

/// <summary>The store of image layers lasts until Debian updates a package. A stand-in reports the packages' versions.</summary>
public sealed class ImageStoreTests : IDisposable
{
    private readonly ScratchRepository _repository = new("eng/images/store.sh", "Dockerfile.ctl", "Dockerfile.cni");

    public void Dispose() => _repository.Dispose();

    [Fact]
    public async Task Store_OnAnotherDay_IsTheSame()
    {
        Assert.Equal(await ChooseAsync(), await ChooseAsync("today=2030-01-02"));
    }

    [Theory]
    [InlineData("libssl3t64")]
    [InlineData("util-linux")]
    [InlineData("tar")]
    [InlineData("ca-certificates")]
    [InlineData("libc6")]
    public async Task Store_AfterAnUpdateOfAPackageInTheImages_IsANewOne(string package)
    {
        Assert.NotEqual(await ChooseAsync(), await ChooseAsync($"updated={package}"));
    }

    [Fact]
    public async Task Store_WithoutDebiansPackageLists_IsKeptWithAWarning()
    {
        var store = await ChooseAsync();
        await _repository.RunAsync($"mkdir -p {store}");

        var output = await ChooseAsync("offline=1");

        Assert.Matches($"^images: warning: .* may lack security updates\n{store}$", output);
    }

    private Task<string> ChooseAsync(string variables = "") => _repository.RunAsync($$"""
        set -euo pipefail
        XDG_CACHE_HOME=cache today=2030-01-01 updated=none offline= {{variables}}
        . eng/images/store.sh
        apt-get() { :; }
        date() { echo "$today"; }
        package_versions() { [ -z "$offline" ] && printf '%s 1\n' "${@:2}" | sed "s/^$updated 1/$updated 2/"; }
        choose_store registry
        """);
}
