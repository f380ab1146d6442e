using System.Buffers;
using Konsul.Mesh.Model;
using Konsul.Mesh.Net;
using Konsul.Mesh.Proxy.NodeAgent.Configuration;
using Konsul.Mesh.Proxy.NodeAgent.Servers;
using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Wire.Streaming;
using Microsoft.Extensions.Logging;
using MQTTnet;
using MQTTnet.Formatter;
using MQTTnet.Protocol;

namespace Konsul.Mesh.Proxy.NodeAgent.Edge;

/// <summary>
/// Subscribes to the device topics with a persistent session. A message is acknowledged after it has been saved, so the broker
/// redelivers what a crash interrupts.
/// </summary>
internal sealed class MqttBridge(
    MqttOptions options, string node, DeviceRegistry devices, AgentMetrics metrics, TimeProvider time, ILogger log)
{
    private const int MaxPayload = 64 * 1024;

    /// <summary>The messages that may wait for their turn in the agent. The others wait in the broker.</summary>
    private const int MaxBacklog = 8;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly Condition _connection = new(log, "mqtt", "Start the broker, or correct the agent's MQTT options.");

    public async Task RunAsync(CancellationToken cancellation)
    {
        for (var failures = 1; ; failures++)
        {
            var inbox = new DeviceInbox(devices, log);
            using var turn = new SemaphoreSlim(1);
            using var backlog = new SemaphoreSlim(MaxBacklog);
            using var client = new MqttClientFactory().CreateMqttClient(new BoundedMqttAdapters(backlog, MaxPayload));
            var lost = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
            client.DisconnectedAsync += e => Task.FromResult(lost.TrySetResult(e.Exception?.Message ?? e.Reason.ToString()));
            client.ApplicationMessageReceivedAsync += received =>
            {
                backlog.Release();
                return InTurnAsync(turn, () => HandleAsync(client, inbox, received, cancellation));
            };
            string reason;
            try
            {
                await ConnectAsync(client, cancellation);
                log.LogInformation("Subscribed to {Topic} at the MQTT broker {Broker}.", options.Topic, options.Broker);
                failures = 1;
                _connection.Clear();
                while (!lost.Task.IsCompleted && !inbox.NeedsRedelivery)
                {
                    await Signal.WaitAsync([lost.Task], RetryInterval, time, cancellation);
                    await InTurnAsync(turn, inbox.RetryAsync);
                }

                reason = lost.Task.IsCompleted ? await lost.Task : "reconnecting to receive the failed messages again";
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                reason = e.GetBaseException().Message;
            }

            log.Log(BackoffPolicy.LevelOf(failures), "No connection to the MQTT broker {Broker}: {Reason}", options.Broker, reason);
            _connection.Fail($"No connection to the MQTT broker {options.Broker}: {reason}");
            await Task.Delay(BackoffPolicy.Delay(Math.Min(failures, 6), SystemRandom.Instance), time, cancellation);
        }
    }

    private static async Task InTurnAsync(SemaphoreSlim turn, Func<Task> work)
    {
        await turn.WaitAsync();
        try
        {
            await work();
        }
        finally
        {
            turn.Release();
        }
    }

    private async Task ConnectAsync(IMqttClient client, CancellationToken cancellation)
    {
        var connect = new MqttClientOptionsBuilder().WithTcpServer(options.Broker.Host, options.Broker.Port)
            .WithProtocolVersion(MqttProtocolVersion.V311)
            .WithClientId($"konsul-agent-{node}").WithCleanSession(false).WithTimeout(ServerClient.Timeout);
        if (options.UsesTls)
            connect.WithStreamProvider(new MqttTlsStreams(options.Broker.Host, options.Broker.Port));
        if (options.Username is not null)
            connect.WithCredentials(options.Username, options.Password);
        using var deadline = new Deadline(ServerClient.Timeout, time, cancellation);
        if (await client.ConnectAsync(connect.Build(), deadline.Token) is { ResultCode: not MqttClientConnectResultCode.Success } refused)
            throw new IOException($"it refused the connection: {refused.ResultCode}");
        var subscribe = new MqttClientSubscribeOptionsBuilder();
        foreach (var action in DeviceRegistry.Actions)
            subscribe.WithTopicFilter($"{options.Topic}/+/{action}", (MqttQualityOfServiceLevel)options.Qos);
        var result = await client.SubscribeAsync(subscribe.Build(), deadline.Token);
        if (result.Items.Any(item => item.ResultCode > MqttClientSubscribeResultCode.GrantedQoS2))
            throw new IOException("it refused the subscription");
    }

    private async Task HandleAsync(
        IMqttClient client, DeviceInbox inbox, MqttApplicationMessageReceivedEventArgs received, CancellationToken cancellation)
    {
        var message = received.ApplicationMessage;

        // The session may still hold the subscriptions of an earlier --mqtt-topic.
        if (!message.Topic.StartsWith($"{options.Topic}/", StringComparison.Ordinal)
            || message.Topic[(options.Topic.Length + 1)..].Split('/') is not [var device, var action])
        {
            return;
        }

        received.AutoAcknowledge = false;
        await (message.Payload.Length > MaxPayload
            ? SettleAsync($"The payload is larger than {MaxPayload} bytes")
            : inbox.ReceiveAsync(new DeviceMessage(device, action, message.Payload.ToArray(), message.Retain, SettleAsync)));

        async Task SettleAsync(string? reason)
        {
            metrics.MqttMessages.With(reason is null ? "accepted" : "rejected").Inc();
            await received.AcknowledgeAsync(cancellation);
            if (reason is null)
                return;
            log.LogWarning("Rejected the {Action} of device {Device}: {Reason}", action, Model.Text.DisplayText.Of(device), reason);
            await client.PublishStringAsync($"{options.Topic}/{device}/error", reason, cancellationToken: cancellation);
        }
    }
}
