using System.Buffers;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Proxy.Core.AppClient;
using Konsul.Mesh.Proxy.Core.Authorization;
using Konsul.Mesh.Proxy.Core.Connections;
using Konsul.Mesh.Proxy.Core.Http;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Connections;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.FastLane;

/// <summary>
/// <see cref="Lane.Fast"/>: answers the plain requests of one connection from the bytes that came to the bytes that go, in the HTTP engine's
/// place. Whatever is not plain is the engine's, at any time before the client has seen a byte of the answer.
/// </summary>
/// <param name="engine">Shared parts.</param>
/// <param name="http">Says when clients are to go elsewhere.</param>
/// <param name="client">The connection.</param>
/// <param name="connection">Whose it is.</param>
/// <param name="upstream">Where its requests go.</param>
/// <param name="alone">Over when the engine has begun a request of it.</param>
internal sealed class RequestLane(
    EngineContext engine, HttpEngine http, StreamConnection client, ConnectionState connection, LaneUpstream upstream, Arrivals.Arrival alone)
    : IRequestTaker, IRunningRequest, IDisposable
{
    /// <summary>Bytes of an answer in which its head must end.</summary>
    private const int MostOfAnswer = BlockPool.SmallBlock;
    private readonly PlainView _request = new(connection);
    private readonly LaneTimers _timers = new(engine, client);
    private BegunRequest _begun = new();
    private BegunRequest? _forEngine;

    /// <summary>A copy of a request that came in several blocks.</summary>
    private IMemoryOwner<byte>? _joined;

    /// <summary>Once the engine has the connection it must get a request now and then, else it takes the client for idle. Timestamp.</summary>
    private long _engineIsDue = long.MaxValue;

    int IRunningRequest.Place { get; set; }

    /// <summary>Whether every request that is plain is within the bounds that the HTTP engine would hold it to.</summary>
    public static bool Suits(ProxyEngineOptions options) =>
        options is { FastestLane: Lane.Fast, MaxRequestHeadBytes: >= PlainRequest.MostOfHead, MaxRequestLineBytes: >= PlainRequest.MostOfHead }
            and { MaxResponseHeadBytes: >= MostOfAnswer, MaxRequestHeaderCount: >= PlainFields.Most };

    public Taking Offer(ReadOnlySequence<byte> bytes)
    {
        var now = engine.Time.GetTimestamp();
        if (bytes.Length > PlainRequest.Most || now > _engineIsDue || client.IsWriting)
        {
            return Taking.Declined;
        }

        var whole = bytes.IsSingleSegment ? bytes.First : Join(bytes);
        var extra = upstream.ExtraFields;
        var message = BlockPool.Instance.Rent(whole.Length + extra.Length);
        var to = message.Memory.Span;
        var isPlain = PlainRequest.TryCopy(whole.Span, to, out var plain);
        if (isPlain is not true)
        {
            message.Dispose();
            ReleaseJoined();
            return isPlain is null ? Gather() : Taking.Declined;
        }

        // From the empty line on.
        var rest = whole.Span[(plain.Head.Read - 2)..];
        extra.CopyTo(to[plain.Head.Written..]);
        rest.CopyTo(to[(plain.Head.Written + extra.Length)..]);
        _request.Show(plain, whole);
        Enter(now);
        _ = ServeAsync(message, plain.Head.Written + extra.Length + rest.Length);
        return Taking.Taken;
    }

    /// <summary>The engine begins a request of the connection.</summary>
    /// <returns>What it is to go on with; null when nothing was done about this one.</returns>
    public BegunRequest? TakeBegun()
    {
        _timers.Pause();
        alone.Dispose();
        _engineIsDue = engine.Time.GetTimestamp() + (long)(engine.Options.ClientKeepAlive.TotalSeconds / 20 * engine.Time.TimestampFrequency);
        return Interlocked.Exchange(ref _forEngine, null);
    }

    public bool IsAllowedBy(RequestPermissions permissions) => RequestJudge.Allows(permissions, _request, tokens: null);

    public void Abort()
    {
        _begun.Flag = ResponseFlag.INT;
        client.Abort();
    }

    /// <summary>The connection is over.</summary>
    public void Dispose()
    {
        TakeBegun()?.Release();
        _timers.Dispose();
    }

    /// <summary>1. Decide, and send. 2. Read until it is known whether the answer is plain. 3. Pass it on, or the request to the engine.</summary>
    private async Detached ServeAsync(IMemoryOwner<byte> message, int length)
    {
        try
        {
            // 1.
            using (message)
            {
                await upstream.BeginAsync(_request, _begun, client.ConnectionClosed).ConfigureAwait(false);
                if (_begun.Exchange is { } begun)
                {
                    await begun.BeginAsync(message.Memory[..length], _request.Plain.HasBody, _begun.Limits?.Attempt ?? default).ConfigureAwait(false);
                    begun.RequestEnded(whole: true);
                }
            }

            // 2.
            while (_begun.Exchange is { HasHead: false } exchange)
            {
                exchange.Received(await exchange.Connection.ReceiveAsync().ConfigureAwait(false));
                switch (TryPass(exchange))
                {
                    case true:
                        return;
                    case false:
                        await exchange.HeadAsync().ConfigureAwait(false);
                        break;
                }
            }
        }
        catch (Exception e)
        {
            // The engine knows what follows from each. Without an exchange nothing was sent, and it comes upon the same failure.
            _begun.Exchange?.Failure = e;
        }

        // 3.
        _begun.Exchange?.Connection.WaitsSince = 0;
        if (client.ConnectionClosed.IsCancellationRequested)
        {
            (_begun.Exchange is null ? null : _begun.Endpoint)?.Load.GivenUp(engine.Time.GetTimestamp());
            End(StatusCodes.Status499ClientClosedRequest, 0, ResponseFlag.DC, isLast: true);
            return;
        }

        Leave();
        (_forEngine, _begun) = (_begun, new BegunRequest());
        client.GiveBack();
    }

    /// <returns>True when the answer is on its way to the client; null when more of it must come first; false when it is not plain.</returns>
    private bool? TryPass(AppExchange exchange)
    {
        var bytes = exchange.Connection.Unread;

        // There must be room for what the head gains; and what nearly fills the first block most likely goes on.
        var block = BlockPool.Instance.Rent(bytes.Length < MostOfAnswer - PlainAnswer.MostAdded ? BlockPool.SmallBlock : BlockPool.BulkBlock);
        var isPlain = PlainAnswer.TryCopy(bytes, _request.Method == "HEAD", block.Memory.Span, out var answer);
        if (answer.Status != 0)
        {
            _begun.Limits?.AnswerBegan();
        }

        if (isPlain is true && upstream.Takes(_begun, answer.Status))
        {
            exchange.Connection.WaitsSince = 0;
            exchange.Connection.Consume(answer.Head.Read);
            _ = PassAsync(exchange, answer, block);
            return true;
        }

        block.Dispose();
        return isPlain is null && bytes.Length < MostOfAnswer ? null : false;
    }

    /// <param name="exchange">Has the body, or will.</param>
    /// <param name="answer">What its head says.</param>
    /// <param name="block">Begins with that head; owned.</param>
    private async Detached PassAsync(AppExchange exchange, PlainAnswer answer, IMemoryOwner<byte> block)
    {
        var isLast = _request.Plain.Head.Closes || http.IsEnding;
        var head = answer.EndHead(block.Memory.Span, isLast, engine.Time);
        _request.Answer = engine.AccessLog.IsOn ? block.Memory[..head].ToArray() : null;
        var length = answer.Framing == BodyFraming.None ? 0 : answer.Head.Length;
        var flag = ResponseFlag.DC;
        try
        {
            if (answer.Framing == BodyFraming.Chunked || length > exchange.Connection.Unread.Length)
            {
                var body = exchange.Body(answer.Framing, length, keepsAlive: !answer.Head.Closes);
                flag = await new BodyRelay(body, answer.Head.IsChunked, client.Stream, _timers).RunAsync(block, head).ConfigureAwait(false);
                return;
            }

            using (block)
            {
                exchange.Connection.Unread[..(int)length].CopyTo(block.Memory.Span[head..]);
                exchange.EndWhole((int)length, keepsAlive: !answer.Head.Closes);
                _timers.Streams();
                await client.Stream.WriteAsync(block.Memory[..(head + (int)length)]).ConfigureAwait(false);
                flag = ResponseFlag.None;
            }
        }
        catch (Exception e) when (AppExchange.IsConnectionFailure(e))
        {
            // The client has gone.
        }
        finally
        {
            End(answer.Status, Math.Max(0, answer.Head.Length), flag, isLast);
        }
    }

    private void End(int status, long length, ResponseFlag flag, bool isLast)
    {
        if (flag != ResponseFlag.None)
        {
            flag = _begun.Flag != ResponseFlag.None ? _begun.Flag : _begun.Limits is { IsRequestOver: true } ? ResponseFlag.UT : flag;
            client.Abort();
        }

        var (now, plain) = (engine.Time.GetTimestamp(), _request.Plain);
        engine.Record(new EndedRequest(_request, Lane.Fast, engine.Time.GetElapsedTime(_begun.Started, now), status, flag)
        {
            BytesReceived = plain.Body,
            BytesSent = length,
            Cluster = _begun.Plan?.Cluster,
            Endpoint = _begun.Endpoint,
        });
        Leave();
        _begun.Release();
        connection.RequestEnded(isGivenUp: flag == ResponseFlag.DC);
        _timers.Idles(now);
        client.EndRequest();
        client.Answered(plain.Head.Read + plain.Body, isLast || flag != ResponseFlag.None);
    }

    /// <summary>Before the verdict on the peer is read, so that a denial that comes later finds the request.</summary>
    private void Enter(long now)
    {
        _timers.Pause();
        _begun.Restart(now);
        client.BeginRequest(_request.Plain.Head.Closes ? HttpEngine.HalfCloseGrace : TimeSpan.Zero);
        connection.Requests.Enter(this);
        connection.Arrival.Dispose();
    }

    private void Leave()
    {
        connection.Requests.Leave(this);
        ReleaseJoined();
        if (_begun.Exchange is not null)
        {
            upstream.End(_begun);
        }
    }

    private Taking Gather()
    {
        _timers.Gathers();
        return Taking.Incomplete;
    }

    private ReadOnlyMemory<byte> Join(ReadOnlySequence<byte> bytes)
    {
        _joined = BlockPool.Instance.Rent((int)bytes.Length);
        bytes.CopyTo(_joined.Memory.Span);
        return _joined.Memory[..(int)bytes.Length];
    }

    private void ReleaseJoined()
    {
        _joined?.Dispose();
        _joined = null;
    }
}
