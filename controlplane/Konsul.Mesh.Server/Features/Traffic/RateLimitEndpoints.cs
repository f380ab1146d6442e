using Google.Protobuf;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Proxies;
using Konsul.Mesh.Contracts.Routes;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary><c>/v1/mesh/ratelimits</c>: asks the proxies of all servers over their report streams, and polls for the answers.</summary>
internal sealed class RateLimitEndpoints(ReportHub hub, TrafficReplicator peers, ReplicatedState state, TimeProvider time) : IEndpoints
{
    /// <summary>Half of what a call between servers may carry.</summary>
    private const int MaxBatchBytes = 2 << 20;

    private static readonly TimeSpan PollEvery = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    public IEnumerable<ApiRoute> Routes =>
        [new ApiRoute(ProxyRoutes.RateLimits.Path) { AllNamespaces = true }.Get(Api.Http.RouteRule.Filtered, ListAsync)];

    /// <summary>Serves <see cref="RateLimitsPoll"/>.</summary>
    public byte[] OnPoll(ReadOnlyMemory<byte> body) => Poll(RateLimitsPoll.Parser.ParseFrom(body.Span)).ToByteArray();

    private static ProxyRateLimits Describe(ApiContext context, ProxyRateLimitsReport proxy) => new()
    {
        ProxyId = proxy.ProxyId,
        Node = proxy.Node,
        Redis = proxy.Report?.Redis ?? "unknown",
        RedisMilliseconds = proxy.Report?.RedisMs ?? 0,
        Limits = [.. proxy.Report?.Limits.Where(limit => context.Sees.Service(limit.Service)).Select(l => Describe(context, l)) ?? []],
    };

    private static RateLimitCounts Describe(ApiContext context, LimitReport limit)
    {
        // Like a tap, the keys tell who the clients are.
        var seesKeys = context.Access.Allows(AclResource.Service, AclAccess.Write, limit.Service);
        var top = limit.Top.Where(_ => context.Sees.Note(seesKeys));
        return new RateLimitCounts
        {
            Service = limit.Service,
            Limit = limit.Name,
            Mode = limit.Mode,
            PerSecond = limit.PerSecond,
            Burst = limit.Burst,
            Instances = limit.Instances,
            Keys = limit.Keys,
            Allowed = limit.Allowed,
            Limited = limit.Limited,
            Delayed = limit.Delayed,
            Over = limit.Over,
            Fallbacks = limit.Fallbacks,
            Top = [.. top.Select(key => new RateLimitedKey { Key = [.. key.Key], Refused = key.Refused })],
        };
    }

    private async Task ListAsync(ApiContext context)
    {
        var named = TrafficQuery.Service(context, "service");
        var service = named is null ? "" : new ServiceAliases(state.View).Resolve(named, context.Sees);

        // A token that may see none of them cannot make the proxies work.
        var seesAny = named is null ? state.View.Catalog.ServiceNames.Any(context.Sees.Service) : context.Sees.Service(service);
        var batches = seesAny ? await SurveyAsync(service, context.Aborted) : [];
        if (!batches.TrueForAll(batch => batch.IsWhole))
            throw ApiException.BadRequest("Too many proxies have rate limits to list them at once: name a service");

        // A stream that broke may linger beside the one that followed it.
        var proxies = batches.SelectMany(batch => batch.Proxies)
            .Where(proxy => named is not null || context.Namespace.Length == 0
                || context.Includes(QualifiedName.NamespaceOf(proxy.Service)))
            .Where(proxy => context.Sees.Node(proxy.Node) && context.Sees.Service(proxy.Service))
            .OrderBy(proxy => proxy.Report is null)
            .DistinctBy(proxy => (proxy.Node, proxy.ProxyId))
            .OrderBy(proxy => proxy.ProxyId, StringComparer.Ordinal);
        await context.JsonAsync([.. proxies.Select(proxy => Describe(context, proxy))], MeshJson.Default.IReadOnlyListProxyRateLimits);
    }

    private async Task<List<RateLimitsBatch>> SurveyAsync(string service, CancellationToken cancellation)
    {
        var started = time.GetTimestamp();
        var servers = peers.Others.ToList();
        for (var poll = new RateLimitsPoll { Service = service, Ask = true }; ; poll = new RateLimitsPoll { Service = service })
        {
            var others = await Task.WhenAll(servers.Select(
                server => peers.CallAsync(server, PeerCallKind.PollRateLimits, poll, RateLimitsBatch.Parser, cancellation)));
            servers = [.. servers.Where((_, index) => others[index] is not null)];
            List<RateLimitsBatch> batches = [Poll(poll), .. others.OfType<RateLimitsBatch>()];
            var haveAllAnswered = batches.SelectMany(batch => batch.Proxies).All(proxy => proxy.Report is not null);
            if (haveAllAnswered || (!poll.Ask && time.GetElapsedTime(started) > Patience))
                return batches;
            await Task.Delay(PollEvery, time, cancellation);
        }
    }

    /// <summary>This server's proxies, without those that have answered that they have nothing to show.</summary>
    private RateLimitsBatch Poll(RateLimitsPoll poll)
    {
        var batch = new RateLimitsBatch { IsWhole = true };
        var room = MaxBatchBytes;
        foreach (var stream in hub.Streams().Where(stream => stream.AcceptsTaps && (poll.Service is "" || stream.Service == poll.Service)))
        {
            if (poll.Ask)
                stream.AskForRateLimits();
            var report = stream.RateLimits;
            if (report is { Redis: "none", Limits.Count: 0 })
                continue;
            var proxy = new ProxyRateLimitsReport
            {
                Node = stream.Node,
                ProxyId = stream.ProxyId,
                Service = stream.Service,
                Report = report,
            };
            room -= proxy.CalculateSize();
            if (room < 0)
                return new RateLimitsBatch { IsWhole = false };
            batch.Proxies.Add(proxy);
        }

        return batch;
    }
}
