using System.Text;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.NodeAgent.Local;
using Konsul.Mesh.Proxy.NodeAgent.Servers;

namespace Konsul.Mesh.Proxy.Tests.NodeAgent;

public sealed class OfflineLookupTests
{
    private const string Old = """{"Node":"here","ServiceID":"old"}""";
    private const string New = """{"Node":"here","ServiceID":"new ]"}""";
    private const string Far = """{"Node":{"Node":"far"},"Checks":[{"CheckID":"serfHealth"}]}""";
    private const string Sidecar = $$"""{"Node":{"Node":"here"},"Checks":[{"CheckID":"{{LivenessChecks.AppCheckPrefix}}x"}]}""";

    [Theory]
    [InlineData("[]", null, null)]
    [InlineData("[]\n", $"[{Far}]", null)]
    [InlineData("[]", "[]", null)]
    [InlineData("[]", $"[{Old}]", "[]")]
    [InlineData("[]", $"[{Old},{Far}]", $"[{Far}]")]
    [InlineData($"[{New}]", null, $"[{New}]")]
    [InlineData($"[{New}]", $"[{Old}]", $"[{New}]")]
    [InlineData($"[{New},{New}]\n", $"[\n {Far},\n {Old},\n {Sidecar}\n]\n", $"[{New},{New},{Far},{Sidecar}]")]
    public async Task Instances_OnlyTheAgentsAreReplaced(string own, string? cached, string? expected)
    {
        var merged = await OfflineLookup.MergeInstancesAsync("here", Body(own), cached is null ? null : Body(cached));

        Assert.Equal(expected, Text(merged));
    }

    [Theory]
    [InlineData("{}", null)]
    [InlineData("""{"own":[]}""", """{"own":[],"far":["a"]}""")]
    public void ServiceNames_TheAgentsAreAdded(string own, string? expected) =>
        Assert.Equal(expected, Text(OfflineLookup.MergeServiceNames(Body(own), Body("""{"far":["a"]}"""))));

    private static ResponseBody Body(string json) => ResponseBody.Compress(Encoding.UTF8.GetBytes(json));

    private static string? Text(ResponseBody? body) => body is null ? null : Encoding.UTF8.GetString(body.ToArray());
}
