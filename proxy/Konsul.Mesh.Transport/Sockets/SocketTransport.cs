using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Net;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Loops;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Transport.Sockets;

/// <summary>The socket I/O backend: event loops, or the runtime's engine where they are unavailable.</summary>
public abstract class SocketTransport(BufferBudget budget) : IAsyncDisposable
{
    private const int SolIp = 0;
    private const int BindAddressNoPort = 24;

    /// <summary>The <see cref="SocketStream.Budget"/> of every connection.</summary>
    public BufferBudget Budget { get; } = budget;

    /// <summary>Set it before the first connection.</summary>
    public ControlPorts ControlPorts { get; set; } = ControlPorts.None;

    /// <param name="options">Null for the runtime's engine, which is also used where there is no epoll.</param>
    /// <param name="log">Receives loop stall reports.</param>
    public static SocketTransport Create(EventLoopOptions? options, BufferBudget budget, ILogger log) =>
        options is not null && EventLoops.AreSupported ? new LoopTransport(options, budget, log) : new RuntimeTransport(budget);

    /// <summary>Opens a connection. A name is resolved on the thread pool, and its addresses are tried in turn.</summary>
    /// <exception cref="SocketException">The connection was refused or failed.</exception>
    /// <exception cref="OperationCanceledException">The attempt was canceled.</exception>
    public ValueTask<SocketStream> ConnectAsync(EndPoint to, CancellationToken cancellation) => to switch
    {
        IPEndPoint address when ControlPorts.WouldTrust(address) => ConnectToControlPortAsync(address, cancellation),
        DnsEndPoint name when ControlPorts.HasPort(name.Port) => ConnectByAddressAsync(name, cancellation),
        _ => OpenAsync(to, cancellation),
    };

    /// <summary>Opens a connection from a local address of the same family.</summary>
    /// <exception cref="SocketException">The address cannot be bound, or the connection was refused or failed.</exception>
    /// <exception cref="OperationCanceledException">The attempt was canceled.</exception>
    public ValueTask<SocketStream> ConnectFromAsync(IPAddress source, IPEndPoint to, CancellationToken cancellation) =>
        ControlPorts.WouldTrust(to, source) ? ConnectToControlPortAsync(to, cancellation) : OpenFromAsync(source, to, cancellation);

    /// <summary>Continues on an event loop, so that connections opened next belong to it. Completes immediately without loops.</summary>
    /// <param name="index">The loop's index; wraps around.</param>
    public virtual LoopSwitch SwitchToLoop(int index) => default;

    /// <summary>Takes ownership of a listening socket and its backlog.</summary>
    public abstract ISocketAcceptor AcceptFrom(Socket listening);

    /// <summary>Closes what is still open.</summary>
    public abstract ValueTask DisposeAsync();

    /// <summary>The loop for a new connection; null without loops.</summary>
    private protected virtual EventLoop? NextLoop() => null;

    private protected abstract ValueTask<SocketStream> OpenAsync(EndPoint to, CancellationToken cancellation);

    private async ValueTask<SocketStream> ConnectToControlPortAsync(IPEndPoint to, CancellationToken cancellation)
    {
        var marked = ControlPorts.Mark(to);
        return await OpenFromAsync(marked.From, marked.To, cancellation);
    }

    /// <summary>Checks each address that the name resolves to.</summary>
    private async ValueTask<SocketStream> ConnectByAddressAsync(DnsEndPoint name, CancellationToken cancellation)
    {
        var addresses = await HappyEyeballs.ResolveAsync(name.Host, name.Port, cancellation);
        return await HappyEyeballs.RaceAsync(
            addresses, (address, attempt) => ConnectAsync(address, attempt).AsTask(), TimeProvider.System, cancellation);
    }

    private async ValueTask<SocketStream> OpenFromAsync(IPAddress source, IPEndPoint to, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(source);
        var socket = new Socket(source.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            DeferPortChoice(socket);
            socket.Bind(new IPEndPoint(source, 0));
            return await BoundSocket.ConnectAsync(socket, to, NextLoop(), Budget, cancellation);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>A port that bind chooses is lost to other connections until its TIME_WAIT ends. One that connect chooses is not.</summary>
    private static void DeferPortChoice(Socket socket)
    {
        try
        {
            if (Platform.IsLinux)
            {
                socket.SetRawSocketOption(SolIp, BindAddressNoPort, BitConverter.GetBytes(1));
            }
        }
        catch (SocketException)
        {
            // Sandboxes that imitate Linux may lack the option.
        }
    }
}
