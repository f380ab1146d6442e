using System.Text.Json.Nodes;
using Konsul.Mesh.Kubernetes.Gateways;

namespace Konsul.Mesh.Kubernetes.Tests.Gateways;

public sealed class OverlappingListenerTests : GatewayFixture
{
    [Theory]
    [InlineData("a.test", "'*.test'", 443, "a b")]
    [InlineData("'*.a.test'", "null", 443, "a b")]
    [InlineData("a.test", "'*.a.test'", 443, "")]
    [InlineData("a.test", "'*.test'", 8443, "")]
    public async Task Condition_IsOnBothListeners_OnlyWhileTheyOverlap(string first, string second, int secondPort, string expected)
    {
        AddCertificates();
        var https = $"{{name: a, protocol: HTTPS, port: 443, hostname: {first}, tls: {{certificateRefs: [{{name: site}}]}}}}";
        Gateway($"{Http}, {https}, {{name: b, protocol: TLS, port: {secondPort}, hostname: {second}, tls: {{mode: Passthrough}}}}");
        await Mesh.SettleAsync();
        var before = Status();
        Assert.Equal(expected, Overlapping(before));

        Gateway(https);
        await Mesh.SettleAsync();

        Assert.Equal("", Overlapping(GatewayStatus.Of(State, before, null, [], null, default)));
    }

    private static string Overlapping(JsonObject status) => string.Join(
        ' ',
        from listener in status["listeners"]!.AsArray()
        from condition in listener!["conditions"]!.AsArray()
        where $"{condition!["type"]} {condition["status"]} {condition["reason"]}" == "OverlappingTLSConfig True OverlappingHostnames"
        select listener["name"]);
}
