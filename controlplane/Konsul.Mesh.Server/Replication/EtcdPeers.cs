using System.Globalization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Etcd;
using Konsul.Mesh.Net;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Replication;

/// <summary>Servers on etcd: their leases say who is alive, and they call each other's gRPC port over mutual TLS.</summary>
/// <param name="state">Has the servers' addresses.</param>
/// <param name="etcd">Has their leases.</param>
/// <param name="send">Sends a request with this server's certificate, to a server of this datacenter only.</param>
internal sealed class EtcdPeers(
    ReplicatedState state, EtcdLog etcd, Func<HttpRequestMessage, CancellationToken, Task<HttpResponseMessage>> send, TimeProvider time)
    : IServerPeers
{
    public const string Path = "/v1/internal/peer/";

    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(2);

    private volatile IReadOnlySet<string>? _present;

    public bool ServeWhileUnreachable => true;

    /// <summary>As of the last call, which the leader makes every second. The lease's TTL replaces <paramref name="within"/>.</summary>
    public IReadOnlySet<string> Alive(TimeSpan within) => _present ?? state.View.Cluster.Servers.Select(s => s.Name).ToHashSet();

    public async Task<IReadOnlyList<(string Server, ReadOnlyMemory<byte> Response)>> CallEachAsync(
        ushort kind, ReadOnlyMemory<byte> body, CancellationToken cancellationToken)
    {
        try
        {
            _present = await etcd.PresentAsync(cancellationToken);
        }
        catch (TimeoutException)
        {
            _present = null;
        }
        catch (Exception) when (cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancellationToken);
        }

        var alive = Alive(default);
        return await Task.WhenAll(state.View.Cluster.Servers.Where(s => s.Name != state.NodeName && alive.Contains(s.Name)).Select(async s =>
            (s.Name, await CallAsync(s, kind, body, cancellationToken))));
    }

    public async Task<ReadOnlyMemory<byte>> CallAsync(
        ServerMember server, ushort kind, ReadOnlyMemory<byte> body, CancellationToken cancellation)
    {
        using var deadline = new Deadline(CallTimeout, time, cancellation);
        try
        {
            var address = server.GrpcAddress;
            var url = string.Create(CultureInfo.InvariantCulture, $"https://{address}{Path}{kind}?body={Convert.ToHexString(body.Span)}");
            using var request = new HttpRequestMessage(HttpMethod.Get, url);
            using var response = await send(request, deadline.Token);
            return await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync(deadline.Token);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException or ApiException or UriFormatException)
        {
            cancellation.ThrowIfCancellationRequested();
            return default;
        }
    }
}
