using Konsul.Mesh.Model.Egress;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>
/// Detects HTTP that starts late or arrives slowly, without delaying other protocols. The connection is relayed as TCP on trial, until the
/// server speaks or the client's bytes decide. The end of a request line is never relayed, so the server sees no request.
/// </summary>
internal sealed class HttpSniffer(Stream client, TimeProvider time)
{
    private DetectedProtocol? _protocol;
    private bool _isHttp2Server;

    /// <summary>The client's bytes from the first one on.</summary>
    public PeekableStream Input { get; } = new(client);

    public bool IsHttp => !IsOpaque && (_isHttp2Server || _protocol is DetectedProtocol.Http1 or DetectedProtocol.Http2);

    /// <summary>Relays HTTP like any other protocol.</summary>
    public bool IsOpaque { get; init; }

    /// <summary>If set, the relay refuses a client whose first bytes name any other host, which may share the server's address.</summary>
    public DestinationModel? AllowedHosts { get; set; }

    /// <summary>Reads for as long as the client is silent or has sent only the beginning of a common method.</summary>
    public async Task ReadAsync(TimeSpan timeout)
    {
        using var deadline = new CancellationTokenSource(timeout, time);
        while (_protocol is null && ProtocolDetector.Classify(Input.Peeked.Span) is null
            && await Input.WaitAsync(deadline.Token))
        {
            await PeekAsync();
        }
    }

    /// <summary>For a connection that is served as HTTP. Whatever is not HTTP/2 goes to the HTTP/1.1 parser.</summary>
    /// <exception cref="IOException">The client stayed silent.</exception>
    public async Task<bool> IsHttp2Async(TimeSpan timeout)
    {
        await ReadAsync(timeout);
        return Input is { Peeked.IsEmpty: true, HasEnded: false }
            ? throw new IOException("The client sent no request.")
            : _protocol == DetectedProtocol.Http2;
    }

    /// <summary>As <see cref="TcpRelay.BetweenAsync"/>, but returns with the client still open once <see cref="IsHttp"/> is set.</summary>
    public async Task<long> RelayAsync(
        Stream upstream, BufferBudget budget, TcpSession? traffic, Func<int, CancellationToken, ValueTask>? pace)
    {
        var server = new PeekableStream(upstream);
        var sent = 0;
        while (_protocol is null)
        {
            var unsent = Input.Peeked[sent..];
            if (!unsent.IsEmpty && !await TrySendAsync(upstream, unsent, pace))
            {
                break;
            }

            traffic?.AddReceived(unsent.Length);
            sent += unsent.Length;
            if (!await IsClientNextAsync(server))
            {
                await server.PeekAsync();
                _isHttp2Server = IsSettingsFrame(server.Peeked.Span);
                break;
            }

            await PeekAsync();
        }

        if (!IsHttp && AllowedHosts is not null && !await NamesAllowedHostAsync())
        {
            traffic?.Flag = ResponseFlag.NR;
            new RelayEnd(client).Reset();
            return sent;
        }

        if (!IsHttp)
        {
            traffic?.IsAbandoned = Input is { HasEnded: true, Peeked.IsEmpty: true };
            Input.Skip(sent);
            return sent + await TcpRelay.BetweenAsync(Input, server, budget, traffic, default, pace);
        }

        if (sent > 0)
        {
            // After a FIN, some servers would execute the partial request line.
            new RelayEnd(upstream).Reset();
        }

        return sent;
    }

    /// <summary>Many HTTP/2 servers send SETTINGS without waiting for the client (RFC 9113 section 3.4).</summary>
    private static bool IsSettingsFrame(ReadOnlySpan<byte> greeting) =>
        greeting is [0, 0, var length, 4, 0, 0, 0, 0, 0, ..] && length % 6 == 0;

    private static async Task<bool> TrySendAsync(Stream upstream, ReadOnlyMemory<byte> bytes, Func<int, CancellationToken, ValueTask>? pace)
    {
        if (pace is not null)
        {
            await pace(bytes.Length, default);
        }

        try
        {
            await upstream.WriteAsync(bytes);
            return true;
        }
        catch (Exception e) when (RelayEnd.IsConnectionError(e))
        {
            return false;
        }
    }

    private async Task<bool> NamesAllowedHostAsync()
    {
        // Without a protocol, the server spoke first.
        while (_protocol is not null && !Input.HasEnded)
        {
            if (ClientPreface.Parse(Input.Peeked.Span) is { IsComplete: true } preface)
                return preface.Host is null || AllowedHosts!.Contains(preface.Host);
            if (Input.Peeked.Length == PeekableStream.Capacity) return false;
            await Input.PeekAsync();
        }

        return true;
    }

    private async Task<bool> IsClientNextAsync(PeekableStream server)
    {
        using var decided = new CancellationTokenSource();
        var (fromClient, fromServer) = (Input.WaitAsync(decided.Token), server.WaitAsync(decided.Token));
        await Task.WhenAny(fromClient, fromServer);
        await decided.CancelAsync();
        await fromServer;
        return await fromClient;
    }

    private async Task PeekAsync()
    {
        await Input.PeekAsync();
        _protocol = Input.HasEnded
            ? DetectedProtocol.Unknown
            : RequestLine.Classify(Input.Peeked.Span, isFull: Input.Peeked.Length == PeekableStream.Capacity);
    }
}
