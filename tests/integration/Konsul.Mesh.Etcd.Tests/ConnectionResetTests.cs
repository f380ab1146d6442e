using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Konsul.Mesh.Etcd.Client;
using Konsul.Mesh.Etcd.Protocol;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Etcd.Tests;

/// <summary>The log retries an <see cref="RpcException"/>; any other exception stops the server.</summary>
public sealed class ConnectionResetTests
{
    [Fact]
    public async Task StreamingCalls_ConnectionResetWhileWriting_FailWithAStatus()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var options = new EtcdConnectionOptions { Endpoints = [new Uri($"http://{listener.LocalEndpoint}")] };

        // Larger than the initial flow control window, so the write is still pending at the reset.
        var large = new WatchCreateRequest { Key = Google.Protobuf.ByteString.CopyFrom(new byte[200_000]) };
        for (var i = 0; i < 100; i++)
        {
            using var client = new EtcdClient(options, NullLogger.Instance);
            var call = i % 2 == 0
                ? client.WatchAsync([large], _ => ValueTask.CompletedTask, CancellationToken.None)
                : client.KeepAliveAsync(1, TimeSpan.FromSeconds(30), CancellationToken.None);
            using (var socket = await listener.AcceptSocketAsync())
            {
                await using var stream = new NetworkStream(socket);
                await stream.ReadExactlyAsync(new byte[i % 2 == 0 ? 30_000 : 100]);
                socket.LingerState = new LingerOption(true, 0);
            }

            await Assert.ThrowsAsync<RpcException>(() => call);
        }
    }
}
