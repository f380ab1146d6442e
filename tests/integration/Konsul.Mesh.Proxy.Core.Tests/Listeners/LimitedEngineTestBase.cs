using System.Net.Sockets;
using System.Text;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.Management;
using Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.TestKit.Apps;
using Konsul.Mesh.TestKit.Neighbors;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Tests.Listeners;

/// <summary>An app behind a sidecar, and a budget of 64 MiB for the proxies that call it.</summary>
public abstract class LimitedEngineTestBase : IAsyncLifetime
{
    protected const int MiB = 1024 * 1024;
    protected const int Crowd = 40;
    protected const string Hoarder = "127.0.0.2";
    protected const string Bystander = "127.0.0.3";
    protected const string Small = "GET /small HTTP/1.1\r\nHost: app\r\n\r\n";
    protected const string Transfer = "GET /transfer HTTP/1.1\r\nHost: app\r\n\r\n";

    private readonly PeriodicTimer _samples = new(TimeSpan.FromMilliseconds(5));
    private readonly List<IAsyncDisposable> _running = [];
    private Task _monitor = null!;

    private protected CertFactory Certs { get; } = new();

    private protected BufferBudget Budget { get; } = new();

    private protected FixedMemory Usage { get; } = new();

    private protected TaskCompletionSource TransfersEnd { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private protected TaskCompletionSource UploadBegan { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private protected List<IDisposable> Clients { get; } = [];

    private protected int AppPort { get; private set; }

    private protected Sidecar Api { get; private set; } = null!;

    private protected ProxyEngineOptions Limited => Sidecar.LongTimeouts with { Buffers = Budget };

    public async ValueTask InitializeAsync()
    {
        var monitor = new BufferMonitor(64 * MiB, Budget, new Collector(Usage, Budget.Pool, TimeProvider.System));
        monitor.Sample(TimeSpan.Zero);
        _monitor = SampleAsync(monitor);
        var app = await FakeApp.StartAsync(async context =>
        {
            var isHeld = context.Request.Path == "/transfer";
            await (isHeld ? TransfersEnd.Task : Task.CompletedTask);
            if (context.Request.Path == "/upload")
            {
                UploadBegan.TrySetResult();
                await (context.Request.Query.ContainsKey("unread") ? TransfersEnd.Task : Task.CompletedTask);
            }

            await context.Request.Body.CopyToAsync(Stream.Null);
            context.Response.ContentLength = 2;
            await context.Response.WriteAsync("ok");
        });
        AppPort = app.Port;
        Api = await Sidecar.ForAppAsync(Certs, "api", AppPort);
        _running.AddRange([Api, app]);
    }

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        TransfersEnd.TrySetResult();
        Clients.ForEach(client => client.Dispose());
        foreach (var running in _running)
        {
            await running.DisposeAsync();
        }

        _samples.Dispose();
        await _monitor;
        Certs.Dispose();
    }

    private protected static ListenerDescription ListenerOf(Sidecar proxy) => proxy.Engine.Describe().Listeners.Single();

    private async Task SampleAsync(BufferMonitor monitor)
    {
        while (await _samples.WaitForNextTickAsync())
        {
            monitor.Sample(_samples.Period);
        }
    }

    /// <summary>Sets the gauge, and waits for its next reading. The lines are at 42.7 and 48 MiB.</summary>
    private protected Task UseAsync(int mebibytes)
    {
        Usage.Bytes = (long)mebibytes * MiB;
        return Eventually.TrueAsync(() => Budget.Reading.Used == Usage.Bytes, () => Budget.Reading);
    }

    private protected Sidecar Keep(Sidecar proxy)
    {
        _running.Insert(0, proxy);
        return proxy;
    }

    private protected async Task<(Sidecar Proxy, int Port)> StartCallerAsync(ProxyEngineOptions options)
    {
        var web = Keep(await Sidecar.StartAsync(Certs, "web", options));
        return (web, await web.AddUpstreamAsync("api", ServiceProtocol.Http, ("a", Api.InboundPort)));
    }

    private protected async Task<NetworkStream> ConnectAsync(string source, int port)
    {
        var connection = await UnfinishedHandshakes.ConnectAsync(source, port, CancellationToken.None);
        lock (Clients)
        {
            Clients.Add(connection);
        }

        return connection;
    }

    private protected async Task<List<MessageStream>> SendAsync(int port, int connections, string text)
    {
        List<MessageStream> clients = [];
        while (clients.Count < connections)
        {
            var connection = await ConnectAsync(Hoarder, port);
            await connection.WriteAsync(Encoding.ASCII.GetBytes(text));
            clients.Add(new MessageStream(connection));
        }

        return clients;
    }

    private protected sealed class FixedMemory : IProcessMemory
    {
        public long Bytes { get; set; } = 23 * MiB;

        public long PrivateBytes() => Bytes;

        public long SharedBytes() => 0;

        public void ReleaseUnused()
        {
            // The tests set the size themselves.
        }
    }
}
