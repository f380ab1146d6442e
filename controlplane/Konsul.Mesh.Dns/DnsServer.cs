using System.Buffers;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Dns.Answers;
using Konsul.Mesh.Dns.Configuration;
using Konsul.Mesh.Dns.Serving;
using Konsul.Mesh.Model;
using Konsul.Mesh.State;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Dns;

/// <summary>DNS over UDP and TCP on one port, answered from the state as this server has it.</summary>
public sealed class DnsServer : IAsyncDisposable
{
    private const int Attempts = 20;

    private readonly StreamListener _tcp;
    private readonly DatagramService _udp;
    private readonly DnsHandler _handler;

    private DnsServer(StreamListener tcp, DatagramService udp, DnsHandler handler, IPAddress address)
    {
        (_tcp, _udp, _handler) = (tcp, udp, handler);
        EndPoint = new IPEndPoint(address, tcp.Port);
    }

    public IPEndPoint EndPoint { get; }

    /// <summary>Binds and serves until it is disposed.</summary>
    /// <param name="view">The state as of now, called per query on any thread; while it gives null, answers are SERVFAIL.</param>
    /// <param name="random">Shuffles answers; must be thread-safe.</param>
    /// <exception cref="SocketException">The address cannot be bound.</exception>
    /// <exception cref="ArgumentException">A zone is not a domain name.</exception>
    public static DnsServer Start(
        DnsOptions options, Func<StateView?> view, IDnsSources sources, DnsMetrics metrics, IRandom random, TimeProvider time, ILogger<DnsServer> logger)
    {
        var handler = new DnsHandler(options, view, sources, metrics, random, time);
        var rate = new ResponseRateLimiter(options.ResponsesPerSecond, time);
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return Open(options, handler, rate, metrics, time, logger);
            }
            catch (SocketException) when (options.Listen.Port == 0 && attempt < Attempts)
            {
                // The port that was free for TCP is taken for UDP.
            }
            catch (SocketException e) when (options.AllowPortFallback && options.Listen.Port != 0 && IsTaken(e.SocketErrorCode))
            {
                options = options with { Listen = new IPEndPoint(options.Listen.Address, 0) };
            }
        }
    }

    /// <summary>Answers a query that arrived through the API instead of the DNS port.</summary>
    /// <returns>Null if it is not a query, or cannot be answered locally.</returns>
    public async Task<byte[]?> AnswerAsync(byte[] query)
    {
        var output = new byte[ushort.MaxValue];
        var length = _handler.Handle(query, udp: false, _handler.NewWriter(), output);
        if (length == DnsHandler.NeedsUpstream && _handler.FailsOver(query))
            length = await _handler.ResolveAsync(query, udp: false, null, output);
        return length > 0 ? output[..length] : null;
    }

    /// <summary>Responds to a query that a node agent forwarded, as if it had come to this port.</summary>
    /// <returns>Null if it is not a query.</returns>
    public async Task<byte[]?> ResolveAsync(byte[] query, bool udp)
    {
        var output = ArrayPool<byte>.Shared.Rent(ushort.MaxValue);
        try
        {
            var length = _handler.Handle(query, udp, _handler.NewWriter(), output);
            if (length == DnsHandler.NeedsUpstream)
                length = await _handler.ResolveAsync(query, udp, null, output);
            return length > 0 ? output[..length] : null;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(output);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _udp.DisposeAsync();
        await _tcp.DisposeAsync();
    }

    /// <summary>Windows denies access to a port that another program holds exclusively, or that Hyper-V has reserved.</summary>
    private static bool IsTaken(SocketError error) =>
        error == SocketError.AddressAlreadyInUse || (error == SocketError.AccessDenied && OperatingSystem.IsWindows());

    /// <summary>Binds TCP first to detect a port conflict, which UDP sockets with SO_REUSEPORT cannot.</summary>
    private static DnsServer Open(
        DnsOptions options, DnsHandler handler, ResponseRateLimiter rate, DnsMetrics metrics, TimeProvider time, ILogger logger)
    {
        var tcp = StreamListener.Open(options.Listen, handler, options, metrics, time, logger);
        DatagramService udp;
        try
        {
            udp = DatagramService.Open(new IPEndPoint(options.Listen.Address, tcp.Port), handler, rate, options, metrics, logger);
        }
        catch
        {
            tcp.Abandon();
            throw;
        }

        udp.Start();
        tcp.Start();
        return new DnsServer(tcp, udp, handler, options.Listen.Address);
    }
}
