using static Konsul.Mesh.Injection.Tests.Pods;

namespace Konsul.Mesh.Injection.Tests;

public sealed class PodCopyTests
{
    [Theory]
    [InlineData(true, "shop")]
    [InlineData(false, "debug")]
    public void Copy_WithoutLabelsAndAnnotations_IsInjectedAgain(bool keepsInitContainers, string service)
    {
        var copy = Pod("'labels':{'app':'shop'}").Injected();
        copy["metadata"] = Json("{'name':'debug'}");
        if (!keepsInitContainers)
            copy["spec"]!.AsObject().Remove("initContainers");

        Assert.Null(InjectionPolicy.SkipReason(copy, new()));
        Assert.True(InjectionPolicy.IsRequested(copy, new()));
        Assert.True(PodInjector.IsInjected(copy.Injected()));
        Assert.Equal(["konsul-init", "konsul-proxy"], copy.InitNames());
        Assert.Equal($"$(POD_NAMESPACE)/{service}", copy.Flag("sidecar-for"));
    }

    [Fact]
    public void Copy_OfAPodWithoutCapture_HasNoneEither()
    {
        var copy = Annotated("transparent-proxy", "false").Injected();
        copy["metadata"] = Json("{'name':'debug'}");

        Assert.Equal(["konsul-proxy"], copy.Injected().InitNames());
    }
}
