using Konsul.Mesh.Proxy.NodeAgent.Edge;
using Konsul.Mesh.TestKit.Network;
using MQTTnet;

namespace Konsul.Mesh.Proxy.Tests.NodeAgent;

public sealed class MqttTlsTests
{
    [Fact]
    public async Task Broker_WithAnUntrustedCertificate_IsRefusedWithoutADownload()
    {
        using var broker = new IncompleteChainServer();
        using var client = new MqttClientFactory().CreateMqttClient();
        var options = new MqttClientOptionsBuilder().WithTcpServer("127.0.0.1", broker.Port)
            .WithStreamProvider(new MqttTlsStreams("127.0.0.1", broker.Port)).Build();

        var refusal = await Record.ExceptionAsync(() => client.ConnectAsync(options, TestContext.Current.CancellationToken));

        Assert.Contains("certificate chain", refusal?.GetBaseException().Message, StringComparison.Ordinal);
        Assert.Equal(0, broker.Downloads);
    }
}
