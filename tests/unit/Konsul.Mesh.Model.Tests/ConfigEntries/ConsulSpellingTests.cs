using System.Text;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Model.Warnings;

namespace Konsul.Mesh.Model.Tests.ConfigEntries;

/// <summary>Entries as people write them for Consul, where its 1.7 binary cannot serve as the oracle.</summary>
public sealed class ConsulSpellingTests
{
    [Fact]
    public void Read_PeerNameOfAConsumer_IsItsPeer()
    {
        var entry = Read("{'kind':'exported-services','name':'default','services':[{'name':'a','consumers':[{'peer_name':'east'}]}]}");

        Assert.Equal("east", ((ExportedServices)entry).Services[0].Consumers[0].Peer);
    }

    [Fact]
    public void Read_EmptyListForABlock_IsAnEmptyBlock() =>
        Assert.Equal("http", ((ServiceDefaults)Read("{'Kind':'service-defaults','Name':'a','MeshGateway':[],'Protocol':'http'}")).Protocol);

    [Fact]
    public void Read_MethodsInLowerCase_MatchRequests() =>
        Assert.Equal("GET", Assert.Single(Denial("'Methods':['get']").Sources[0].Permissions[0].Http!.Methods));

    [Fact]
    public void Pattern_ThatOnlyDotNetAccepts_DrawsAWarning() =>
        Assert.Contains(SettingWarnings.Of(Denial(@"'PathRegex':'/a\\Z'")), warning => $"{warning}".Contains("rewrite it in RE2"));

    [Theory]
    [InlineData("%UPSTREAM_METADATA(a)%", true)]
    [InlineData("%REQ(x-id):5%", true)]
    [InlineData("%REQ(x-id)% caf%C3%A9 100%", false)]
    public void HeaderEdit_WithAnUnsupportedVariable_DrawsAWarning(string value, bool warns)
    {
        var router = Read(
            "{'Kind':'service-router','Name':'a','Routes':[{'Destination':{'RequestHeaders':{'Set':{'p':'" + value + "'}}}}]}");

        Assert.Equal(warns, SettingWarnings.Of(router).Any(warning => $"{warning}".Contains("unsupported variable")));
    }

    [Theory]
    [InlineData("Shop.Example.", "shop.example")]
    [InlineData("shop.example.:08080", "shop.example:8080")]
    [InlineData("*.Bücher.example", "*.xn--bcher-kva.example")]
    [InlineData("[2001:DB8:0::1]:443", "[2001:db8::1]:443")]
    public void IngressHost_IsSpelledAsClientsSendIt(string written, string expected) =>
        Assert.Equal(expected, HostSpelling.Normalize(written));

    private static ServiceIntentions Denial(string http) => (ServiceIntentions)Read(
        $"{{'Kind':'service-intentions','Name':'a','Sources':[{{'Name':'b','Permissions':[{{'Action':'deny','HTTP':{{{http}}}}}]}}]}}");

    private static ConfigEntry Read(string json) => ConfigEntryReader.Read(Encoding.UTF8.GetBytes(json.Replace('\'', '"')));
}
