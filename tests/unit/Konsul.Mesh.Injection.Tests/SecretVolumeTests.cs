using System.Text.Json.Nodes;
using static Konsul.Mesh.Injection.Tests.Pods;

namespace Konsul.Mesh.Injection.Tests;

public sealed class SecretVolumeTests
{
    [Fact]
    public void Inject_SecretsAnnotation_SharesAMemoryVolumeReadOnly()
    {
        var pod = WithSecrets("secrets-dir", "/secrets/", "secrets-prefixes", "shared/$(POD_IP)", "secrets-databases", "orders").Injected();

        const string Name = "'name':'konsul-delivered-secrets'";
        AssertJson("{" + Name + ",'emptyDir':{'medium':'Memory'}}", pod.ObjectsAt("spec", "volumes").Last());
        AssertJson("{" + Name + $",'mountPath':'{pod.Flag("secrets-dir")}'}}", pod.Sidecar().ObjectsAt("volumeMounts").Last());
        foreach (var container in (JsonObject[])[pod.App(), pod.ObjectsAt("spec", "initContainers").Last()])
            AssertJson("{" + Name + ",'mountPath':'/secrets','readOnly':true}", container.ObjectsAt("volumeMounts").Last());
        Assert.Equal(
            "0644 shared/$$(POD_IP) orders", $"{pod.Flag("secrets-mode")} {pod.Flag("secrets-prefix")} {pod.Flag("secrets-database")}");
    }

    [Theory]
    [InlineData("secrets", "yes", "must be true or false")]
    [InlineData("secrets-dir", "secrets", "must be an absolute path")]
    [InlineData("secrets-dir", "/", "must be an absolute path")]
    [InlineData("secrets-dir", "/a/../b", "must be an absolute path")]
    [InlineData("secrets-dir", "/etc", "overlaps volume config of container app")]
    [InlineData("secrets-prefixes", "/shared", "must be the start of a secret path")]
    [InlineData("secrets-prefixes", ",", "must not be empty")]
    [InlineData("secrets-databases", "a/b", "must be a database role name")]
    public void Inject_BadValue_IsRefusedWithTheCause(string key, string value, string cause) =>
        Assert.StartsWith($"konsul.io/{key}: \"{value}\" {cause}", WithSecrets(key, value).Refusal(), StringComparison.Ordinal);

    [Fact]
    public void Inject_SettingWithoutTheSwitch_Warns()
    {
        var pod = Annotated("secrets-databases", "orders");

        Assert.Equal(["konsul.io/secrets-databases has no effect unless konsul.io/secrets is true"], PodInjector.Inject(pod, new(), new()));
        Assert.Null(pod.Flag("secrets-dir"));
    }

    [Fact]
    public void Inject_Again_ChangesNothing()
    {
        var pod = WithSecrets().Injected();
        var before = pod.DeepClone();

        Assert.True(JsonNode.DeepEquals(before, pod.Injected()));
        PodInjector.RemoveSidecar(pod);
        Assert.True(JsonNode.DeepEquals(before, pod.Injected()));
    }

    [Theory]
    [InlineData("secrets", "false")]
    [InlineData("secrets-dir", "/other")]
    [InlineData("secrets-prefixes", "shared/")]
    public void Inject_AnnotationChangedAfterInjection_IsRefusedUntilInjectedAgain(string key, string value)
    {
        var pod = WithSecrets().Injected();
        pod["metadata"]!["annotations"]![$"konsul.io/{key}"] = value;

        Assert.EndsWith("was changed after injection; run konsulctl inject again", pod.Refusal(), StringComparison.Ordinal);
        PodInjector.RemoveSidecar(pod);
        Assert.True(JsonNode.DeepEquals(WithSecrets(key, value).Injected(), pod.Injected()));
    }

    private static JsonObject WithSecrets(params string[] annotations)
    {
        var pod = Pod(
            "'annotations':{'konsul.io/secrets':'true'}",
            "'initContainers':[{'name':'migrate'}]",
            "'volumeMounts':[{'name':'config','mountPath':'/etc/app'}]");
        foreach (var pair in annotations.Chunk(2))
            pod["metadata"]!["annotations"]![$"konsul.io/{pair[0]}"] = pair[1];
        return pod;
    }
}
