using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Dns.Wire;

namespace Konsul.Mesh.Dns.Recursion;

/// <summary>Looks up absolute names at recursive servers, without a cache. A failed lookup throws <see cref="IOException"/>.</summary>
/// <remarks>
/// .NET's <see cref="DnsResolver"/> cannot replace it. That sends no EDNS, without which Konsul and Consul return three instances
/// of a service and do not say that there are more. It also waits 9 s for a silent server in every lookup.
/// </remarks>
public sealed class StubResolver(IEnumerable<IPEndPoint> servers, TimeProvider time)
{
    private const int SrvTargetOffset = 6;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>The server that last responded comes first, so a dead one costs one timeout, not one per SRV target.</summary>
    private IPEndPoint? _preferred;

    /// <returns>Null if the name does not exist.</returns>
    public async Task<List<IPAddress>?> AddressesAsync(string name, bool isIPv6, CancellationToken cancellation)
    {
        var (message, records) = await QueryAsync(name, isIPv6 ? RecordType.Aaaa : RecordType.A, cancellation);
        return records?.ConvertAll(record => record.End - record.DataAt == (isIPv6 ? 16 : 4)
            ? new IPAddress(message.AsSpan(record.DataAt..record.End))
            : throw new IOException($"{name} has a malformed address record"));
    }

    /// <returns>SRV records (RFC 2782), in which the target "." is empty. Null if the name does not exist.</returns>
    public async Task<List<(int Priority, int Weight, int Port, string Target)>?> ServicesAsync(string name, CancellationToken cancellation)
    {
        var (message, records) = await QueryAsync(name, RecordType.Srv, cancellation);
        return records?.ConvertAll(record =>
            DomainName.Expand(message.AsSpan(0, record.End), record.DataAt + SrvTargetOffset) is { } target
            && DomainName.Labels(target) is { } labels
                ? (Field(record.DataAt), Field(record.DataAt + 2), Field(record.DataAt + 4), string.Join('.', labels))
                : throw new IOException($"{name} has a malformed SRV record"));

        int Field(int at) => BinaryPrimitives.ReadUInt16BigEndian(message.AsSpan(at));
    }

    private static IEnumerable<RecordReader.Record> Answers(byte[] message, int at)
    {
        int count = BinaryPrimitives.ReadUInt16BigEndian(message.AsSpan(6));
        for (var i = 0; i < count && RecordReader.TryRead(message, at, out var record); i++, at = record.End)
            yield return record;
    }

    private async Task<(byte[] Message, List<RecordReader.Record>? Records)> QueryAsync(
        string name, RecordType type, CancellationToken cancellation)
    {
        var encoded = DomainName.FromText(name.ToLowerInvariant()) ?? throw new IOException("a DNS name is invalid");
        byte[] question = [.. encoded, 0, (byte)type, 0, 1];
        var failure = "no name server is configured";
        foreach (var server in servers.OrderBy(server => !server.Equals(_preferred)))
        {
            using var deadline = new CancellationTokenSource(Timeout, time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellation);
            try
            {
                var reply = await UpstreamClient.QueryAsync(server, question, either.Token);
                if (reply.Code is not (ResponseCode.NoError or ResponseCode.NameError))
                    throw new IOException($"response code {reply.Code}");
                _preferred = server;
                var answers = Answers(reply.Message, HeaderFlags.HeaderLength + question.Length).Where(record => record.Type == type);
                return (reply.Message, reply.Code == ResponseCode.NameError ? null : [.. answers]);
            }
            catch (Exception e) when (e is SocketException or IOException or OperationCanceledException)
            {
                cancellation.ThrowIfCancellationRequested();
                failure = $"name server {server}: {(deadline.IsCancellationRequested ? "timed out" : e.Message)}";
            }
        }

        throw new IOException(failure);
    }
}
