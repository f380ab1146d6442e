using static Konsul.Mesh.Injection.Tests.Pods;

namespace Konsul.Mesh.Injection.Tests;

public sealed class ServiceIdentityTests
{
    private static readonly InjectionContext Context = new()
    {
        ServiceAccounts = [Resource("default"), Resource("api"), Resource("shared", "'annotations':{'konsul.io/service-name':'billing'}")],
    };

    [Theory]
    [InlineData("api", "'labels':{'app':'other'}", "api")]
    [InlineData("shared", "", "billing")]
    [InlineData("unseen", "'annotations':{'konsul.io/service-name':'cart'}", "cart")]
    [InlineData("default", "'annotations':{'konsul.io/service-name':'a'},'labels':{'app':'b'}", "a")]
    [InlineData("", "'labels':{'app':'b','app.kubernetes.io/name':'c'}", "c")]
    [InlineData(
        "", "'labels':{'pod-template-hash':'5d9'},'ownerReferences':[{'controller':true,'kind':'ReplicaSet','name':'shop-5d9'}]", "shop")]
    [InlineData("", "'ownerReferences':[{'controller':true,'kind':'Job','name':'backup-29970840'}]", "backup")]
    [InlineData("", "", "web")]
    [InlineData("", "'name':'api-test','labels':{'app.kubernetes.io/name':'api','app':'billing'}", "api-test")]
    [InlineData("", "'name':'api','labels':{'app':'api'}", "api-default")]
    public void Choose_PrefersTheAccount(string account, string metadata, string expected) =>
        Assert.Equal(expected, ServiceIdentity.Choose(Pod(metadata, $"'serviceAccountName':'{account}'"), Context));

    [Theory]
    [InlineData("api", "billing", "conflicts with \"api\"")]
    [InlineData("default", "api", "belongs to ServiceAccount api")]
    [InlineData("default", "billing", "belongs to ServiceAccount shared")]
    [InlineData("default", "shared", "belongs to ServiceAccount shared")]
    public void Choose_NameOfAnotherAccount_IsRefused(string account, string name, string reason) => Assert.Contains(
        reason,
        Pod($"'annotations':{{'konsul.io/service-name':'{name}'}}", $"'serviceAccountName':'{account}'").Refusal(Context),
        StringComparison.Ordinal);
}
