using System.Net;
using System.Net.Sockets;

namespace Konsul.Mesh.Cli.Commands.Login;

/// <summary>
/// Waits on a loopback port for the browser to return from the provider. It takes both address families, because a browser may read
/// <c>localhost</c> as either.
/// </summary>
internal sealed class CallbackListener : IDisposable
{
    private const string CallbackPath = "/oidc/callback";

    private readonly List<TcpListener> _listeners = [];
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource<BrowserRequest> _callback = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private CallbackListener()
    {
    }

    public int Port => ((IPEndPoint)_listeners[0].LocalEndpoint).Port;

    public string RedirectUri => $"http://localhost:{Port}{CallbackPath}";

    /// <param name="port">0 for a free one.</param>
    /// <exception cref="CliException">The port is taken.</exception>
    public static CallbackListener On(int port)
    {
        var listener = new CallbackListener();
        try
        {
            listener.Bind(IPAddress.Loopback, port);
            listener.BindIPv6();
            return listener;
        }
        catch (SocketException e)
        {
            listener.Dispose();
            throw new CliException(CliExit.Failed, $"cannot listen on port {port} for the browser: {e.Message}");
        }
    }

    /// <returns>The request that carries this state. All others are refused, so that no other page can end the login.</returns>
    public Task<BrowserRequest> WaitForAsync(string state)
    {
        foreach (var listener in _listeners)
            _ = AcceptAsync(listener, state, _stopping.Token);
        return _callback.Task;
    }

    public void Dispose()
    {
        _stopping.Cancel();
        _listeners.ForEach(listener => listener.Dispose());
        _stopping.Dispose();
    }

    private void Bind(IPAddress address, int port)
    {
        var listener = new TcpListener(address, port);
        listener.Start();
        _listeners.Add(listener);
    }

    private void BindIPv6()
    {
        try
        {
            Bind(IPAddress.IPv6Loopback, Port);
        }
        catch (SocketException e) when (e.SocketErrorCode != SocketError.AddressAlreadyInUse)
        {
            // The machine has no IPv6.
        }
    }

    /// <summary>Connections are served at the same time, because browsers open some on which they send nothing.</summary>
    private async Task AcceptAsync(TcpListener listener, string state, CancellationToken stopping)
    {
        try
        {
            while (true)
                _ = ServeAsync(await listener.AcceptTcpClientAsync(stopping), state, stopping);
        }
        catch (Exception) when (stopping.IsCancellationRequested)
        {
            // The login is over.
        }
        catch (SocketException e)
        {
            _callback.TrySetException(new CliException(CliExit.Failed, $"cannot accept the browser's connection: {e.Message}"));
        }
    }

    private async Task ServeAsync(TcpClient client, string state, CancellationToken stopping)
    {
        if (await BrowserRequest.ReadAsync(client, stopping) is not { } request)
            return;
        if (request.Path == CallbackPath && request.Query["state"] == state && _callback.TrySetResult(request))
            return;
        using (request)
            await request.RespondAsync(404, "This is not the login that konsulctl is waiting for. Open the address that it printed.");
    }
}
