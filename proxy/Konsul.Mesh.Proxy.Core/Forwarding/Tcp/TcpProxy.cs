using System.Net;
using Konsul.Mesh.Model;
using Konsul.Mesh.Proxy.Core.AccessLogs;
using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.Clusters.Dialing;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Listeners;
using Konsul.Mesh.Proxy.Core.LoadBalancing;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Traffic;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Buffers;
using Konsul.Mesh.Transport.Mux;
using Konsul.Mesh.Transport.Sockets;
using Konsul.Mesh.Transport.Streams;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Tcp;

/// <summary>Proxies a TCP connection to an endpoint of a cluster, applying rate limits, the circuit breaker and connect retries.</summary>
internal sealed class TcpProxy(
    IdentityState identity, RateLimiter rateLimiter, RequestReporter reporter, BufferBudget budget, int maxAttempts, TimeProvider time,
    ILogger log)
{
    /// <summary>Relays the connection until both directions have ended.</summary>
    /// <param name="caller">The connection to rate limit; null for no limits.</param>
    /// <param name="read">Bytes already read from the client.</param>
    /// <param name="sniffer">Set while the client may turn out to speak HTTP, which ends the relay and leaves the client open.</param>
    /// <param name="pinned">The only endpoint to try; null to balance.</param>
    /// <param name="replyTo">The client, if it is a peer that waits for a <see cref="ConnectReply"/>.</param>
    /// <param name="sni">Replaces the cluster's own, on a dedicated connection.</param>
    /// <param name="successor">Gives another cluster to try, or null, if this one has no endpoint.</param>
    /// <param name="isEncrypted">Whether the client's own TLS passes through, so that the backend needs no other.</param>
    public async Task RelayAsync(
        ListenerState listener, ClusterState cluster, Stream client, EndPoint? from, ConnectionState? caller = null,
        ReadOnlyMemory<byte> read = default, HttpSniffer? sniffer = null, EndpointState? pinned = null, Stream? replyTo = null,
        string? serverName = null, string? sni = null, Func<ClusterState?>? successor = null, bool isEncrypted = false)
    {
        var traffic = new TcpSession(reporter, cluster.Traffic, listener, from)
        {
            Connection = caller,
            Cluster = cluster,
            ServerName = serverName,
            UpstreamSni = sni,
            IsEncrypted = isEncrypted,
        };
        traffic.Flag = ResponseFlag.RL;
        try
        {
            await ConnectReply.SendAsync(replyTo, ConnectReply.Pending);
            if (caller is not null && !await rateLimiter.AdmitAsync(caller))
            {
                return;
            }

            var isShort = budget.Pressure > Pressure.None;
            using var call = isShort ? budget.Calls.TryOpen(ClientOf(listener, from), cluster) : null;
            if (isShort && call is null)
            {
                traffic.Flag = ResponseFlag.OM;
                await ConnectReply.SendAsync(replyTo, ConnectReply.Failed);
                return;
            }

            traffic.Flag = ResponseFlag.UF;
            if (!cluster.Circuit.TryConnection())
            {
                traffic.Flag = ResponseFlag.UO;
                await ConnectReply.SendAsync(replyTo, ConnectReply.Failed);
                return;
            }

            try
            {
                var pace = caller is null ? null : rateLimiter.PaceOf(caller);
                traffic.Flag = await RelayAsync(cluster, client, traffic, pace, read, sniffer, pinned, replyTo, successor);
            }
            finally
            {
                cluster.Circuit.EndConnection();
            }
        }
        finally
        {
            traffic.End(isHttp: sniffer is { IsHttp: true });
        }
    }

    /// <summary>Writes the access log line of a connection that has no destination.</summary>
    public void LogUnroutable(ListenerState listener, EndPoint? from, string serverName, bool isDenied = false) => reporter.Write(
        reporter.CreateEntry(listener, from, TimeSpan.Zero, isDenied ? ResponseFlag.INT : ResponseFlag.NR) with { ServerName = serverName },
        edge: null, isDenied ? CallResult.Denied : CallResult.Error);

    /// <summary>Opens a connection to any endpoint and closes it.</summary>
    public async Task<bool> CanConnectAsync(ClusterState cluster)
    {
        var (endpoint, stream, _) = await DialAsync(cluster, client: null, traffic: null, pinned: null, sendsFirst: false);
        using var owned = stream;
        endpoint?.Load.End();
        return endpoint is not null;
    }

    private async Task<ResponseFlag> RelayAsync(
        ClusterState cluster, Stream client, TcpSession traffic,
        Func<int, CancellationToken, ValueTask>? pace, ReadOnlyMemory<byte> read, HttpSniffer? sniffer, EndpointState? pinned,
        Stream? replyTo, Func<ClusterState?>? successor)
    {
        var (endpoint, upstream, noEndpoint) =
            await DialAsync(cluster, client, traffic, pinned, sendsFirst: !read.IsEmpty);
        if (noEndpoint == ResponseFlag.UH && successor?.Invoke() is { } other)
        {
            (endpoint, upstream, noEndpoint) = await DialAsync(other, client, traffic, pinned: null, sendsFirst: !read.IsEmpty);
        }

        if (endpoint is null || upstream is null)
        {
            await ConnectReply.SendAsync(replyTo, ConnectReply.Failed);
            return noEndpoint;
        }

        await using var owned = upstream;
        traffic.Endpoint = endpoint;
        var active = endpoint.Cluster.Upstream.Active;
        active.Inc();
        try
        {
            await ConnectReply.SendAsync(replyTo, ConnectReply.Connected);
            if (!read.IsEmpty)
            {
                (upstream as LoopStream)?.StaysOnLoop = true;
                await upstream.WriteAsync(read);
                traffic.AddReceived(read.Length);
            }

            traffic.Flag = ResponseFlag.None;
            var relay = sniffer?.RelayAsync(upstream, budget, traffic, pace)
                ?? TcpRelay.BetweenAsync(client, upstream, budget, traffic, default, pace);
            endpoint.Volume.Ended(await relay);
            return traffic.Flag;
        }
        finally
        {
            active.Dec();
            endpoint.Load.End();
        }
    }

    private static object ClientOf(ListenerState listener, EndPoint? from) =>
        (listener.Model.IsForLocalApp ? null : ClientKey.AddressOf(listener.Model, from)) ?? ClientKey.LocalApp;

    private async ValueTask<Stream> ConnectAsync(EndpointState endpoint, PeerCredentials credentials, Stream? client, TcpSession? traffic)
    {
        // A released link stays open until its last stream ends.
        var link = endpoint.AcquireLink(credentials);
        Stream? stream = null;
        endpoint.Reachability.Watch();
        try
        {
            stream = traffic?.UpstreamSni is { } sni && endpoint.Cluster == traffic.Cluster
                ? await link.Dedicated.DialAsync(() => endpoint.DialAsync(credentials, TlsRules.KonsulTcp, default, sni: sni), HasLeft)
                : await link.ConnectTcpAsync(endpoint.Volume.IsLarge, HasLeft);
            var isConfirmed = await ConnectReply.ReceiveAsync(stream, endpoint.TransportTime);
            traffic?.MayBeDenied = !isConfirmed;
            return stream;
        }
        catch (DialException) when (stream is not null)
        {
            await stream.DisposeAsync();
            endpoint.Cluster.Upstream.ConnectFailures.Inc();
            endpoint.BackOff(time.GetTimestamp());
            throw;
        }
        finally
        {
            link.Release();
        }

        bool HasLeft() => client is not null && new RelayEnd(client).Connection is { } socket && TcpInfo.Of(socket).IsClosed;
    }

    /// <summary>Tries endpoints until one connects, and counts the connection in its load. The caller must end that count.</summary>
    private async Task<(EndpointState? Endpoint, Stream? Stream, ResponseFlag Flag)> DialAsync(
        ClusterState cluster, Stream? client, TcpSession? traffic, EndpointState? pinned, bool sendsFirst)
    {
        if (identity.Current is not { } credentials)
        {
            return (null, null, ResponseFlag.NI);
        }

        var hash = cluster.HashOf(traffic?.Remote);
        EndpointLoad?[] tried = [];
        var flag = ResponseFlag.UH;
        var next = Next() ?? await WaitForEndpointAsync(cluster, hash);
        while (next is { } endpoint)
        {
            var start = time.GetTimestamp();
            endpoint.Load.Begin(start);
            try
            {
                var stream = endpoint.Target.Outside is null
                    ? await ConnectAsync(endpoint, credentials, client, traffic)
                    : await endpoint.DialAsync(
                        credentials, TlsRules.KonsulTcp, default, sendsFirst: sendsFirst, isEncrypted: traffic?.IsEncrypted == true);
                var now = time.GetTimestamp();
                if (stream is not MuxStream)
                {
                    // For TCP the time to connect is the only latency there is.
                    endpoint.Load.RecordResponse(now - start, now);
                }
                else
                {
                    endpoint.Health.OnResponse(now);
                }

                endpoint.Health.OnStreamBegan();
                return (endpoint, stream, ResponseFlag.None);
            }
            catch (OperationCanceledException)
            {
                endpoint.Load.End();
                return (null, null, ResponseFlag.DC);
            }
            catch (DialException e)
            {
                endpoint.Load.End();
                endpoint.Cluster.Observe(endpoint, Outcome.LocalFailure, time.GetTimestamp());
                traffic?.RecordFailedDial(endpoint);
                (flag, tried) = (ResponseFlag.UF, [.. tried, endpoint.Load]);
                log.LogDebug("{Cluster}: {Reason}", cluster.Model.Config.Name, e.Message);
            }

            // Behind a mesh gateway, the caller has chosen the endpoint and retries by itself.
            next = Next();
            if (next is null && pinned is null && tried.Length < maxAttempts
                && Redial.IsWorthwhile(endpoint, start, isAskedFor: false, time))
            {
                await Task.Delay(BackOff.Before(tried.Length, SystemRandom.Instance.NextDouble()), time.OnCurrentLoop());
                next = cluster.Pick(hash, []);
            }
        }

        if (flag == ResponseFlag.UH)
        {
            cluster.ReportEmpty();
        }

        return (null, null, flag);

        EndpointState? Next() => pinned is not null ? (tried.Length == 0 ? pinned : null)
            : tried.Length < maxAttempts ? cluster.Pick(hash, tried)
            : cluster.PickExtra(hash, tried);
    }

    /// <summary>For a connection that has found no endpoint; see <see cref="EndpointWait"/>.</summary>
    private async ValueTask<EndpointState?> WaitForEndpointAsync(ClusterState cluster, ulong? hash)
    {
        var started = time.GetTimestamp();
        while (cluster.AwaitsEndpoint(started))
        {
            await Task.Delay(EndpointWait.Interval, time.OnCurrentLoop());
            if (cluster.Pick(hash, []) is { } first)
            {
                return first;
            }
        }

        return cluster.Pick(hash, []);
    }
}
