using MQTTnet;
using MQTTnet.Adapter;
using MQTTnet.Diagnostics.Logger;
using MQTTnet.Formatter;
using MQTTnet.Implementations;

namespace Konsul.Mesh.Proxy.NodeAgent.Edge;

/// <summary>Makes a client connect through a <see cref="BoundedMqttChannel"/>.</summary>
internal sealed class BoundedMqttAdapters(SemaphoreSlim backlog, int maxPayload) : IMqttClientAdapterFactory
{
    public IMqttChannelAdapter CreateClientAdapter(MqttClientOptions options, MqttPacketInspector packetInspector, IMqttNetLogger logger)
    {
        var channel = new BoundedMqttChannel(new MqttTcpChannel(options), backlog, maxPayload);
        var writer = new MqttBufferWriter(options.WriterBufferSize, options.WriterBufferSizeMax);
        return new MqttChannelAdapter(channel, new MqttPacketFormatterAdapter(options.ProtocolVersion, writer), logger);
    }
}
