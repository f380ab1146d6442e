using System.Text;
using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Model.Tests.ConfigEntries;

public sealed class ConcurrencyRulesTests
{
    [Theory]
    [InlineData("4", "4")]
    [InlineData("'4'", "4")]
    [InlineData("'auto'", "auto")]
    [InlineData("'none'", "none")]
    public void Limit_AsANumberOrAWord_IsRead(string written, string read) =>
        Assert.Equal(read, Read($"'ConcurrencyLimit':{written}").ConcurrencyLimit);

    [Theory]
    [InlineData("'ConcurrencyLimit':0", "must be a whole number from 1, auto or none")]
    [InlineData("'ConcurrencyLimit':-1", "must be a whole number")]
    [InlineData("'ConcurrencyLimit':1.5", "must be a whole number")]
    [InlineData("'ConcurrencyLimit':99999999999", "must be a whole number")]
    [InlineData("'ConcurrencyLimit':'on'", "must be a whole number")]
    [InlineData("'ConcurrencyLimit':true", "must be a number, auto or none, got a boolean")]
    [InlineData("'CallerPriority':['*']", "CallerPriority[0]")]
    [InlineData("'CallerPriority':['web','prod/web']", "more than once")]
    public void BadValue_IsRefusedWithItsCause(string member, string message) =>
        Assert.Contains(message, Assert.Throws<ConfigEntryException>(() => Read(member)).Message, StringComparison.Ordinal);

    [Fact]
    public void Callers_WithoutANamespace_AreInTheServices() => Assert.Equal(
        ["prod/web", "shop", "pay/web@east"],
        ConcurrencyRules.CallersOf(Read("'CallerPriority':['web','default/shop','pay/web@east']")));

    private static ServiceDefaults Read(string member)
    {
        var json = $"{{'Kind':'service-defaults','Name':'api','Namespace':'prod',{member}}}".Replace('\'', '"');
        return (ServiceDefaults)ConfigEntryReader.ReadNew(Encoding.UTF8.GetBytes(json));
    }
}
