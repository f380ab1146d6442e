using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.TestKit.Tests;

/// <summary>eng/release/publish.sh on a release of one tarball and one image, with stand-ins for the programs that push.</summary>
public sealed class PublishScriptTests : IDisposable
{
    private const string Pinned = "11.0.9";
    private const string Tarball = "konsul-mesh-1.0.0-linux-amd64.tar.gz";
    private const string Image = "konsul-cni-1.0.0-linux-arm64.oci.tar";

    private readonly ScratchRepository _repository = new(
        "eng/release/publish.sh", "eng/release/check-runtime.sh", "eng/images/common.sh", "eng/tools/debian-packages.sh");

    public PublishScriptTests()
    {
        _repository.Write("Directory.Build.props", $"<Version>1.0.0</Version>\n<PinnedRuntimeVersion>{Pinned}</PinnedRuntimeVersion>\n");
        _repository.Write("eng/tools/third-party.sh", "install_helm() { :; }\n");
        _repository.Write("release/konsul-mesh-1.0.0.tgz", "the chart");
    }

    public void Dispose() => _repository.Dispose();

    [Theory]
    [InlineData(Pinned)]
    [InlineData("11.0.10")]
    public async Task Publish_WithThePinnedRuntimeOrALaterOne_Pushes(string runtime)
    {
        var (code, output) = await PublishAsync(inTarball: Manifest(runtime, runtime), inImage: Manifest(runtime, runtime));

        Assert.True(code == 0, output);
        Assert.Contains("helm push", await _repository.RunAsync("cat calls"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("11.0.8", Pinned, "Microsoft.NETCore.App.Runtime.linux-x64 11.0.8")]
    [InlineData(Pinned, "11.0.8", "Microsoft.AspNetCore.App.Runtime.linux-x64 11.0.8")]
    [InlineData("11.0.9-rc.1", Pinned, "Microsoft.NETCore.App.Runtime.linux-x64 11.0.9-rc.1")]
    public async Task Publish_WithAnOlderRuntimeInATarball_PushesNothing(string runtime, string aspNetCore, string outdated)
    {
        var result = await PublishAsync(inTarball: Manifest(runtime, aspNetCore), inImage: Manifest(Pinned, Pinned));

        await AssertRefusedAsync(result, $"konsul-proxy in {Tarball} has {outdated}, which is older than {Pinned}");
    }

    [Fact]
    public async Task Publish_WithAnOlderRuntimeInAnImage_PushesNothing()
    {
        var result = await PublishAsync(inTarball: Manifest(Pinned, Pinned), inImage: Manifest("11.0.0", Pinned));

        await AssertRefusedAsync(result, $"konsul-cni in {Image} has Microsoft.NETCore.App.Runtime.linux-x64 11.0.0");
    }

    [Fact]
    public async Task Publish_WithAProgramOfAnUnknownRuntime_PushesNothing()
    {
        var result = await PublishAsync(inTarball: Manifest(Pinned, Pinned), inImage: """{"libraries": {}}""");

        await AssertRefusedAsync(result, $"konsul-cni in {Image} names no runtime");
    }

    private static string Manifest(string runtime, string aspNetCore) => $$"""
        {"libraries": {"Yarp.ReverseProxy/2.3.0": {"type": "package"},
                       "runtimepack.Microsoft.NETCore.App.Runtime.linux-x64/{{runtime}}": {"type": "runtimepack"},
                       "runtimepack.Microsoft.AspNetCore.App.Runtime.linux-x64/{{aspNetCore}}": {"type": "runtimepack"} } }
        """;

    private async Task AssertRefusedAsync((int Code, string Output) result, string reason)
    {
        Assert.Contains(reason, result.Output, StringComparison.Ordinal);
        Assert.Equal(65, result.Code);
        await _repository.RunAsync("test ! -e calls");
    }

    private async Task<(int Code, string Output)> PublishAsync(string inTarball, string inImage)
    {
        Assert.SkipWhen(Programs.Find("jq") is null, "jq is not installed");
        _repository.Write("konsul-mesh-1.0.0-linux-amd64/bin/konsul-proxy", "a program");
        _repository.Write("konsul-mesh-1.0.0-linux-amd64/notices/konsul-proxy/konsul-proxy.deps.json", inTarball);
        _repository.Write("layer/opt/konsul/konsul-cni", "a program");
        _repository.Write("layer/usr/share/doc/konsul-cni/konsul-cni.deps.json", inImage);
        _repository.Write("image/index.json", """{"manifests": [{"digest": "sha256:manifest"}]}""");
        _repository.Write("image/blobs/sha256/manifest", """{"layers": [{"digest": "sha256:layer"}]}""");
        await _repository.WriteScriptAsync("tools/buildah", """echo "buildah $*" >>calls""");
        await _repository.WriteScriptAsync("tools/helm", """echo "helm $*" >>calls""");
        await _repository.RunAsync($"""
            set -e
            tar -czf release/{Tarball} konsul-mesh-1.0.0-linux-amd64
            tar -czf image/blobs/sha256/layer -C layer opt usr
            tar -cf release/{Image} -C image index.json blobs
            cd release
            sha256sum konsul-* >SHA256SUMS
            """);
        return await _repository.TryRunAsync("PATH=$PWD/tools:$PATH eng/release/publish.sh release localhost:5000/example");
    }
}
