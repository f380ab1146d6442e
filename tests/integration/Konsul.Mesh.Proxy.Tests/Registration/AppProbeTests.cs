using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Proxy.Sidecar.Registration;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Tests.Registration;

public sealed class AppProbeTests : IDisposable
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1);
    private readonly ManualTimeProvider _time = new();
    private readonly Socket _app = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly List<Socket> _waiting = [];

    private int Port => ((IPEndPoint)_app.LocalEndPoint!).Port;

    public void Dispose()
    {
        _waiting.ForEach(w => w.Dispose());
        _app.Dispose();
    }

    /// <summary>A busy second made healthy instances critical.</summary>
    [Fact]
    public async Task Check_AppThatAcceptsAfterAMoment_Passes()
    {
        await FillAsync();

        var check = AppProbe.CheckAsync(Port, socketPath: null, _time, TestContext.Current.CancellationToken);
        await _time.FireAsync(ConnectTimeout);
        await _time.ArmedAsync(ConnectTimeout);
        foreach (var _ in _waiting)
        {
            (await _app.AcceptAsync()).Dispose();
        }

        Assert.Null(await check);
    }

    [Fact]
    public async Task Check_AppThatNeverAccepts_SaysSo()
    {
        await FillAsync();

        var check = AppProbe.CheckAsync(Port, socketPath: null, _time, TestContext.Current.CancellationToken);
        await _time.FireAsync(ConnectTimeout);
        await _time.FireAsync(ConnectTimeout);

        Assert.Equal($"127.0.0.1:{Port}: two connection attempts timed out after 1 s", await check);
    }

    /// <summary>Fills the listen backlog.</summary>
    private async Task FillAsync()
    {
        _app.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _app.Listen(0);
        _waiting.Add(new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        await _waiting[0].ConnectAsync(_app.LocalEndPoint!);
    }
}
