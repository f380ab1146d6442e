using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Konsul.Mesh.Proxy.NodeAgent.Edge;
using Konsul.Mesh.TestKit;
using MQTTnet;
using MQTTnet.Formatter;
using MQTTnet.Packets;
using MQTTnet.Protocol;

namespace Konsul.Mesh.Proxy.Tests.NodeAgent;

/// <summary>A real client, and a broker that sends what MQTTnet's own encoder writes. The client's handler releases no slot.</summary>
public sealed class BoundedMqttChannelTests : IAsyncLifetime
{
    private const int MaxPayload = 1000;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly SemaphoreSlim _backlog = new(3);
    private readonly Channel<(string Topic, long Length)> _received = Channel.CreateUnbounded<(string, long)>();
    private IMqttClient _client = null!;
    private Socket _broker = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _listener.Start();
        _client = new MqttClientFactory().CreateMqttClient(new BoundedMqttAdapters(_backlog, MaxPayload));
        _client.ApplicationMessageReceivedAsync += e =>
            _received.Writer.WriteAsync((e.ApplicationMessage.Topic, e.ApplicationMessage.Payload.Length)).AsTask();
        var options = new MqttClientOptionsBuilder().WithEndPoint(_listener.LocalEndpoint).WithProtocolVersion(MqttProtocolVersion.V311);
        var connecting = _client.ConnectAsync(options.Build(), Cancel);
        _broker = await _listener.AcceptSocketAsync(Cancel);
        await SendAsync(new MqttConnAckPacket());
        await connecting;
    }

    public ValueTask DisposeAsync()
    {
        Array.ForEach<IDisposable>([_client, _broker, _listener, _backlog], each => each.Dispose());
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Flood_IsReadOnlyAsFastAsSlotsAreReleased()
    {
        for (var i = 0; i < 10; i++)
        {
            await PublishAsync($"t{i}", 1);
        }

        await Eventually.TrueAsync(() => _received.Reader.Count == 3, () => _received.Reader.Count);
        _backlog.Release(2);

        await Eventually.TrueAsync(() => _received.Reader.Count == 5, () => _received.Reader.Count);
        Assert.Equal(0, _backlog.CurrentCount);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(ushort.MaxValue)]
    public async Task HugePayload_IsCutButStillTooLarge_AndTheNextMessagesAreWhole(int topicLength)
    {
        var topic = new string('t', topicLength);

        await PublishAsync(topic, 3_000_000);
        await PublishAsync(topic, MaxPayload);
        await PublishAsync("last", 0);

        Assert.InRange((await _received.Reader.ReadAsync(Cancel)).Length, MaxPayload + 1, 70_000);
        Assert.Equal((topic, MaxPayload), await _received.Reader.ReadAsync(Cancel));
        Assert.Equal(("last", 0), await _received.Reader.ReadAsync(Cancel));
    }

    [Fact]
    public async Task Broker_ThatClosesWithinAPacket_Disconnects()
    {
        await _broker.SendAsync(new byte[] { 0x30, 0x7f, 0 }, Cancel);
        _broker.Shutdown(SocketShutdown.Send);

        await Eventually.TrueAsync(() => !_client.IsConnected, () => "still connected");
        Assert.Equal(0, _received.Reader.Count);
    }

    private Task PublishAsync(string topic, int length) => SendAsync(new MqttPublishPacket
    {
        Topic = topic,
        PayloadSegment = new byte[length],
        QualityOfServiceLevel = MqttQualityOfServiceLevel.AtLeastOnce,
        PacketIdentifier = 1,
    });

    private async Task SendAsync(MqttPacket packet)
    {
        var formatter = new MqttPacketFormatterAdapter(MqttProtocolVersion.V311, new MqttBufferWriter(4096, 1 << 20));
        await _broker.SendAsync(formatter.Encode(packet).ToArray(), Cancel);
    }
}
