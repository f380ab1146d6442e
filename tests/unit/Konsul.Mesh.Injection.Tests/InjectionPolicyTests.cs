using static Konsul.Mesh.Injection.Tests.Pods;

namespace Konsul.Mesh.Injection.Tests;

public sealed class InjectionPolicyTests
{
    private const string EnabledByVariable = "'env':[{'name':'KONSUL_ENABLED','value':'true'}]";

    [Theory]
    [InlineData("", "", "", "", false)]
    [InlineData("'annotations':{'konsul.io/inject':'enabled'}", "", "", "", true)]
    [InlineData("'labels':{'konsul.io/inject':'true'}", "", "", "", true)]
    [InlineData("'annotations':{'konsul.io/inject-agent':'true'}", "", "", "", true)]
    [InlineData("", EnabledByVariable, "", "", true)]
    [InlineData("", "'env':[{'name':'KONSUL_ENABLED','value':'false'}]", "", "", false)]
    [InlineData("", "", "enabled", "", true)]
    [InlineData("", "", "", "true", true)]
    public void IsRequested_EachTrigger_OptsIn(string metadata, string container, string ns, string service, bool expected)
    {
        var (pod, context) = (Pod(metadata, container: container), Context(ns, service));

        Assert.Null(InjectionPolicy.SkipReason(pod, context));
        Assert.Equal(expected, InjectionPolicy.IsRequested(pod, context));
    }

    [Theory]
    [InlineData(
        "'annotations':{'konsul.io/inject':'false'},'labels':{'konsul.io/inject':'enabled'}", "", "enabled", "true", "konsul.io/inject is")]
    [InlineData(
        "'annotations':{'konsul.io/inject':'true'},'labels':{'konsul.io/inject':'disabled'}", "", "enabled", "true", "konsul.io/inject is")]
    [InlineData("'annotations':{'konsul.io/inject-agent':'False'}", "", "enabled", "", "inject-agent")]
    [InlineData("'annotations':{'konsul.io/inject':'true'}", "", "disabled", "true", "of the namespace")]
    [InlineData("", "", "enabled", "false", "of Service web")]
    [InlineData("", "'hostNetwork':true", "enabled", "", "host network")]
    [InlineData("", "'os':{'name':'windows'}", "enabled", "", "Windows")]
    [InlineData("", "'initContainers':[{'name':'konsul-proxy'}]", "enabled", "", "its own konsul-proxy")]
    public void SkipReason_OptOut_WinsOverEveryTrigger(
        string metadata, string spec, string ns, string service, string reason) => Assert.Contains(
        reason, InjectionPolicy.SkipReason(Pod(metadata, spec, EnabledByVariable), Context(ns, service)), StringComparison.Ordinal);

    [Fact]
    public void IsRequested_UnknownValue_IsRefused() => Assert.Equal(
        "konsul.io/inject: \"yes\" must be enabled, disabled, true or false",
        Assert.Throws<InjectionException>(() => InjectionPolicy.IsRequested(Annotated("inject", "yes"), new())).Message);

    [Fact]
    public void Selects_NeedsEveryLabelAndAtLeastOne()
    {
        var pod = Pod("'labels':{'app':'web','tier':'front'}");

        Assert.True(InjectionPolicy.Selects([new("app", "web")], pod));
        Assert.False(InjectionPolicy.Selects([new("app", "web"), new("tier", "back")], pod));
        Assert.False(InjectionPolicy.Selects([], pod));
    }

    private static InjectionContext Context(string ns, string service) => new()
    {
        Namespace = Resource("prod", ns.Length == 0 ? "" : $"'labels':{{'konsul.io/inject':'{ns}'}}"),
        Services = [Resource("web", service.Length == 0 ? "" : $"'annotations':{{'konsul.io/mesh-enabled':'{service}'}}")],
    };
}
