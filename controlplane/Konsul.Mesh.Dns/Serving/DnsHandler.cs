using System.Buffers.Binary;
using System.Net;
using Konsul.Mesh.Dns.Answers;
using Konsul.Mesh.Dns.Configuration;
using Konsul.Mesh.Dns.Recursion;
using Konsul.Mesh.Dns.Wire;
using Konsul.Mesh.Model;
using Konsul.Mesh.State;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Dns.Serving;

/// <summary>Handles DNS queries. Thread-safe if each thread has its own <see cref="ResponseWriter"/>.</summary>
internal sealed class DnsHandler
{
    /// <summary>The query cannot be answered locally: <see cref="ResolveAsync"/> has to be called.</summary>
    public const int NeedsUpstream = -1;

    /// <summary>The answer cache's capacity, in records.</summary>
    private const int KeptRecords = 50_000;

    private readonly DnsOptions _options;
    private readonly Func<StateView?> _view;
    private readonly IDnsSources _sources;
    private readonly QueryResolver _resolver;
    private readonly Recursor _recursor;
    private readonly IRandom _random;
    private readonly TimeProvider _time;
    private readonly DnsMetrics _metrics;
    private readonly QueryCounters _counters;
    private readonly BoundedCache<PreparedAnswer> _prepared = new(KeptRecords);

    public DnsHandler(DnsOptions options, Func<StateView?> view, IDnsSources sources, DnsMetrics metrics, IRandom random, TimeProvider time)
    {
        (_options, _view, _metrics, _random, _time) = (options, view, metrics, random, time);
        (_sources, _resolver) = (sources, new QueryResolver(options, sources));
        _recursor = new Recursor(options, metrics, random, time);
        _counters = new QueryCounters(metrics);
    }

    /// <summary>The number of cached answers.</summary>
    public int Prepared => _prepared.Count;

    /// <summary>The number of in-flight recursor queries.</summary>
    public int InFlight => _recursor.InFlight;

    public ResponseWriter NewWriter() => new(_options, _random);

    /// <returns>The reply's length; 0 when there is none to send; <see cref="NeedsUpstream"/>.</returns>
    /// <param name="writer">This thread's.</param>
    /// <param name="output">See <see cref="ResponseWriter.Write"/>.</param>
    public int Handle(ReadOnlySpan<byte> packet, bool udp, ResponseWriter writer, Span<byte> output)
    {
        var started = _time.GetTimestamp();
        Span<byte> name = stackalloc byte[DomainName.MaxLength];
        var fault = QueryReader.Read(packet, name, out var query);
        if (fault == QueryFault.Ignore)
        {
            _metrics.Dropped("malformed").Inc();
            return 0;
        }

        var length = Refusal(query, fault) is { } code
            ? writer.WriteEmpty(query, code, truncated: false, output)
            : Answer(query, udp, writer, output);
        if (length > 0)
        {
            Count(query, output);
            _metrics.Duration.Observe(_time.GetElapsedTime(started).TotalSeconds);
        }

        return length;
    }

    /// <summary>Writes an empty response with TC set, so that the client retries over TCP.</summary>
    public int Slip(ReadOnlySpan<byte> packet, ResponseWriter writer, Span<byte> output)
    {
        Span<byte> name = stackalloc byte[DomainName.MaxLength];
        return QueryReader.Read(packet, name, out var query) == QueryFault.None ? writer.WriteEmpty(query, ResponseCode.NoError, truncated: true, output) : 0;
    }

    /// <summary>Answers with the help of recursors or of another datacenter, or SERVFAIL when they have none.</summary>
    /// <param name="packet">One message that <see cref="Handle"/> could not answer.</param>
    /// <param name="output">See <see cref="ResponseWriter.Write"/>.</param>
    /// <returns>The reply's length.</returns>
    public async Task<int> ResolveAsync(byte[] packet, bool udp, IPAddress? source, Memory<byte> output)
    {
        var (question, chased, remote) = Wanted(packet);
        if (_sources.Forwarder is { } forwarder && (question is null || chased is not null || remote is not null || !_recursor.IsAvailable))
        {
            var response = await forwarder.ForwardAsync(packet, udp, () => Local(packet, udp));
            return Relay(packet, response, udp, output.Span);
        }
        var ask = remote?.RemoteDatacenter is null ? (Func<Task<CachedReply?>>?)null : () => QueryRemoteAsync(remote, question!);
        var reply = question is null
            ? null
            : _recursor.FindCached(question) ?? await _recursor.QueryAsync(question, source, ask);
        return Finish(packet, udp, reply, chased, output.Span);
    }

    private byte[]? Local(byte[] packet, bool udp)
    {
        Span<byte> name = stackalloc byte[DomainName.MaxLength];
        QueryReader.Read(packet, name, out var query);
        if (_view() is not { } view || Prepare(view, query.Name, query.Type) is not { Answer.Records.Length: > 0 } prepared)
            return null;
        var output = new byte[ushort.MaxValue];
        return output[..NewWriter().Write(query, prepared.Answer, (uint)view.Index, udp, output)];
    }

    private int Relay(byte[] packet, byte[]? response, bool udp, Span<byte> output)
    {
        Span<byte> name = stackalloc byte[DomainName.MaxLength];
        QueryReader.Read(packet, name, out var query);
        var writer = NewWriter();
        int length;
        if (response is null)
        {
            length = writer.WriteEmpty(query, ResponseCode.ServerFailure, truncated: false, output);
        }
        else if (response.Length > writer.SizeFor(query, udp) || (!query.HasEdns && EndsWithOpt(response)))
        {
            // A kept response may have been for a client with a larger buffer, or with EDNS.
            length = Shorten(query, response, TimeSpan.Zero, udp, writer, output);
        }
        else
        {
            response.CopyTo(output);
            length = response.Length;
        }

        Count(query, output);
        return length;
    }

    /// <summary>Our servers put the OPT record last, and give it no options.</summary>
    private static bool EndsWithOpt(byte[] response) => response is [.., 0, 0, (byte)RecordType.Opt, _, _, _, _, _, _, 0, 0];

    /// <summary>Some instances are as good as all, but a name outside the mesh needs its whole set of records (RFC 2181 9).</summary>
    private int Shorten(in DnsQuery query, byte[] response, TimeSpan age, bool udp, ResponseWriter writer, Span<byte> output)
    {
        if (_view() is not { } view || Prepare(view, query.Name, query.Type) is not { } own)
            return writer.WriteEmpty(query, ResponseCode.NoError, truncated: true, output);

        return writer.Write(query, ReplyReader.Read(response, age, own.Answer.Zone), (uint)view.Index, udp, output);
    }

    private static ResponseCode? Refusal(in DnsQuery query, QueryFault fault) => fault switch
    {
        QueryFault.Format => ResponseCode.FormatError,
        QueryFault.Opcode => ResponseCode.NotImplemented,
        _ when query.EdnsVersion > 0 => ResponseCode.BadVersion,
        _ when query.Class != HeaderFlags.Internet => ResponseCode.Refused,
        _ when query.Type is RecordType.Axfr or RecordType.Ixfr => ResponseCode.NotImplemented,
        _ when query.Type == RecordType.Opt => ResponseCode.FormatError,
        _ => null,
    };

    private int Answer(in DnsQuery query, bool udp, ResponseWriter writer, Span<byte> output)
    {
        if (_view() is not { } view)
            return writer.WriteEmpty(query, ResponseCode.ServerFailure, truncated: false, output);
        if (_sources.Forwarder is not null)
            return NeedsUpstream;
        if (Prepare(view, query.Name, query.Type) is { } prepared)
        {
            if (prepared.RemoteDatacenter is not null)
                return NeedsUpstream;
            var outside = _recursor.IsAvailable && query.RecursionDesired && prepared.Answer.Single
                && prepared.Answer.Records.Any(static r => r.Outside is not null);
            return outside ? NeedsUpstream : writer.Write(query, prepared.Answer, (uint)view.Index, udp, output);
        }

        if (!_recursor.IsAvailable || !query.RecursionDesired)
            return writer.WriteEmpty(query, ResponseCode.Refused, truncated: false, output);
        Span<byte> question = stackalloc byte[DomainName.MaxLength + 4];
        return _recursor.FindCached(Question(query, question)) is { } kept
            ? ReplyForwarder.Write(query, kept.Reply, _recursor.Age(kept), udp, writer, _options.MaxUdpSize, output)
            : NeedsUpstream;
    }

    private PreparedAnswer? Prepare(StateView view, ReadOnlySpan<byte> name, RecordType type)
    {
        Span<byte> key = stackalloc byte[DomainName.MaxLength + 2];
        BinaryPrimitives.WriteUInt16BigEndian(key, (ushort)type);
        name.CopyTo(key[2..]);
        key = key[..(name.Length + 2)];
        if (_prepared.TryGet(key, out var prepared) && prepared.CacheVersion.HoldsFor(view)
            && ReferenceEquals(prepared.Authorizer, _sources.Authorizer))
            return prepared;
        prepared = _resolver.Answer(view, name, type);

        // Do not cache NXDOMAIN for unknown names, which are unbounded and cheap. Services without usable instances are neither.
        if (prepared is { Answer.Code: not ResponseCode.NameError }
            or { CacheVersion.On: CacheVersionKind.Service or CacheVersionKind.Connect })
            _prepared.Set(key, prepared, 1 + prepared.Answer.Records.Length);
        return prepared;
    }

    /// <summary>The question for a recursor or another datacenter: the original one, or the target of an out-of-zone CNAME.</summary>
    private (byte[]? Question, AnswerRecord? Chased, PreparedAnswer? Remote) Wanted(ReadOnlySpan<byte> packet)
    {
        Span<byte> name = stackalloc byte[DomainName.MaxLength];
        if (QueryReader.Read(packet, name, out var query) != QueryFault.None)
            return default;
        Span<byte> question = stackalloc byte[DomainName.MaxLength + 4];
        if (_view() is not { } view)
            return default;
        var prepared = Prepare(view, query.Name, query.Type);
        if (prepared is not { Answer: { Single: true } answer })
            return (Question(query, question).ToArray(), null, prepared);
        var outside = Array.FindAll(answer.Records, static r => r.Outside is not null);
        if (outside.Length == 0)
            return default;
        var chased = outside[_random.Next(outside.Length)];
        var type = query.Type == RecordType.Aaaa ? RecordType.Aaaa : RecordType.A;
        return ([.. chased.Outside!, 0, (byte)type, 0, (byte)HeaderFlags.Internet], chased, null);
    }

    private async Task<CachedReply?> QueryRemoteAsync(PreparedAnswer remote, byte[] question)
    {
        var id = (ushort)_random.Next(ushort.MaxValue + 1);
        using var deadline = new CancellationTokenSource(_options.RecursorTimeout, _time);
        var query = UpstreamClient.Query(id, question).AsMemory(2);
        var reply = remote.Failover is { } failover
            ? Write(query, await failover(deadline.Token))
            : await _sources.QueryDatacenterAsync(remote.RemoteDatacenter!, query, deadline.Token);
        return reply is not null && UpstreamReply.Read(reply, id, question) is { } read
            ? new CachedReply(read, _time.GetTimestamp())
            : null;
    }

    /// <summary>The reply that a server with this answer would send, so that it is shared and cached like theirs.</summary>
    private byte[] Write(Memory<byte> packet, Answer answer)
    {
        Span<byte> name = stackalloc byte[DomainName.MaxLength];
        QueryReader.Read(packet.Span, name, out var query);
        var output = new byte[ushort.MaxValue];
        return output[..NewWriter().Write(query, answer, (uint)(_view()?.Index ?? 0), udp: false, output)];
    }

    /// <summary>Whether the question is about a prepared query of this datacenter that fails over.</summary>
    public bool FailsOver(ReadOnlySpan<byte> packet) => Wanted(packet).Remote?.Failover is not null;

    private int Finish(ReadOnlySpan<byte> packet, bool udp, CachedReply? kept, AnswerRecord? chased, Span<byte> output)
    {
        Span<byte> name = stackalloc byte[DomainName.MaxLength];
        if (QueryReader.Read(packet, name, out var query) != QueryFault.None || _view() is not { } view)
            return 0;
        var writer = NewWriter();
        int length;
        if (chased is not null)
        {
            // If recursion failed, return the CNAME alone: the client may be able to resolve it.
            var record = kept is null ? chased : chased.LeadingTo(ReplyForwarder.Addresses(kept.Reply, _recursor.Age(kept)));
            var zone = Prepare(view, query.Name, query.Type)?.Answer.Zone;
            length = writer.Write(query, new Answer { Zone = zone, Records = [record] }, (uint)view.Index, udp, output);
        }
        else if (Prepare(view, query.Name, query.Type) is { RemoteDatacenter: null } prepared)
        {
            length = writer.Write(query, prepared.Answer, (uint)view.Index, udp, output);
        }
        else if (kept is not null && ReplyForwarder.LengthOf(query, kept.Reply) > writer.SizeFor(query, udp))
        {
            length = Shorten(query, kept.Reply.Message, _recursor.Age(kept), udp, writer, output);
        }
        else if (kept is not null)
        {
            length = ReplyForwarder.Write(query, kept.Reply, _recursor.Age(kept), udp, writer, _options.MaxUdpSize, output);
        }
        else
        {
            length = writer.WriteEmpty(query, ResponseCode.ServerFailure, truncated: false, output);
        }

        Count(query, output);
        return length;
    }

    private static ReadOnlySpan<byte> Question(in DnsQuery query, Span<byte> question)
    {
        query.Name.CopyTo(question);
        query.Question[^4..].CopyTo(question[query.Name.Length..]);
        return question[..(query.Name.Length + 4)];
    }

    private void Count(in DnsQuery query, ReadOnlySpan<byte> output) =>
        _counters.Count(query.Type, query.EdnsVersion > 0 ? ResponseCode.BadVersion : (ResponseCode)(output[3] & HeaderFlags.CodeMask));
}
