using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Processes;
using MQTTnet;
using MQTTnet.Protocol;

namespace Konsul.Mesh.Bench.Agents;

/// <summary>A Mosquitto broker, and the messages of a site's devices. They share one connection, which the agent cannot see.</summary>
internal sealed class MqttDevices : IAsyncDisposable
{
    public const int Count = 1000;
    public const string Service = "sensor";

    private readonly IMqttClient _client = new MqttClientFactory().CreateMqttClient();
    private readonly int _port = FreePorts.Next();
    private readonly ProgramProcess _broker;

    public MqttDevices(string folder)
    {
        var configuration = Path.Combine(folder, "mosquitto.conf");
        File.WriteAllText(configuration, $"listener {_port} 127.0.0.1\nallow_anonymous true\nmax_queued_messages 100000\n");
        _broker = ProgramProcess.StartMeasured("mosquitto", "mosquitto", ["-c", configuration]);
    }

    public string Broker => $"tcp://127.0.0.1:{_port}";

    public async Task ConnectAsync(CancellationToken cancel)
    {
        await _broker.WaitForLineAsync("running");
        await _client.ConnectAsync(new MqttClientOptionsBuilder().WithTcpServer("127.0.0.1", _port).Build(), cancel);
    }

    public Task RegisterAsync(int device, CancellationToken cancel) => PublishAsync(
        device, "register", $$"""{"name": "{{Service}}", "address": "10.1.{{device / 250}}.{{1 + (device % 250)}}", "port": 80}""", cancel);

    public Task HeartbeatAsync(int device, string status, CancellationToken cancel) => PublishAsync(device, "heartbeat", status, cancel);

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _broker.DisposeAsync();
    }

    private async Task PublishAsync(int device, string action, string payload, CancellationToken cancel) =>
        await _client.PublishStringAsync(
            $"konsul/devices/d{device}/{action}", payload, MqttQualityOfServiceLevel.AtLeastOnce, cancellationToken: cancel);
}
