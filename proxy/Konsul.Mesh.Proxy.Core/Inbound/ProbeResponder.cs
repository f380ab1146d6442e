using Konsul.Mesh.Proxy.Core.Clusters;
using Konsul.Mesh.Proxy.Core.ExternalAuthorization;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.RateLimiting;
using Konsul.Mesh.Proxy.Core.Resilience.Queueing;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Inbound;

/// <summary>Responds to callers' active health checks for a service that has limits. See <see cref="SharedProbes"/>.</summary>
internal sealed class ProbeResponder(
    RateLimiter rateLimiter, AppPool apps, ExternalAuthorizer authorizer, ConcurrencyLimiter concurrency, TimeProvider time)
{
    private static readonly LocalReply Healthy = LocalReply.FromRoute(StatusCodes.Status200OK, [], []);
    private static readonly LocalReply Unhealthy = LocalReply.FromRoute(StatusCodes.Status503ServiceUnavailable, [], []);
    private static readonly LocalReply Limited = new(StatusCodes.Status429TooManyRequests, ResponseFlag.RL, "the app limits its requests");

    private static readonly LocalReply Serving =
        LocalReply.FromRoute(StatusCodes.Status200OK, [new("Content-Type", "application/grpc")], ProbeRequest.Serving);

    private readonly SharedProbes _shared = new(time);

    /// <returns>Null if the request is to be forwarded like any other.</returns>
    public ProbeRequest? Find(ProxyRequest request)
    {
        var hasLimits = concurrency.IsOn || rateLimiter.LimitsRequestsTo(request.Connection.Service);
        if (!hasLimits || request.Header(HeaderRules.Probe) is not [{ } mark])
        {
            return null;
        }

        return ProbeRequest.Read(mark, request.Method, request.Target.Text, request.Header("Host").ToString());
    }

    public async Task<LocalReply> RespondAsync(ProxyRequest request, ProbeRequest probe)
    {
        if (!_shared.TryExempt(request, probe) && await rateLimiter.TakeAsync(request) is { } limited)
        {
            return LocalReply.RateLimited(limited);
        }

        return await _shared.ShareAsync(request, probe, () => RunAsync(request, probe));
    }

    private static async Task<ProbeResult> AskExternalServiceAsync(ClusterState cluster, ProbeRequest probe, CancellationToken cancellation)
    {
        if (cluster.Credentials is not { } credentials || cluster.Pick(hash: null, tried: []) is not { } endpoint)
        {
            return ProbeResult.Unhealthy;
        }

        var rewritten = probe with { Host = endpoint.RewrittenHost ?? probe.Host };
        return await HealthProbe.SendAsync(endpoint, cluster.Model.Config, rewritten, credentials, cancellation);
    }

    private async Task<LocalReply> RunAsync(ProxyRequest request, ProbeRequest probe)
    {
        try
        {
            if (request.Connection.Decision!.Checks is { } checks && await authorizer.AuthorizeAsync(request, checks) is { } refused)
            {
                return refused;
            }

            var result = request.Destination.Cluster is { } external
                ? await AskExternalServiceAsync(external, probe, request.Aborted)
                : await AskAppAsync(request, probe);
            return result switch
            {
                ProbeResult.Healthy => probe.IsGrpc ? Serving : Healthy,
                ProbeResult.Limited => Limited,
                _ => Unhealthy,
            };
        }
        catch (Exception e) when (HealthProbe.IsFailure(e) || e is UriFormatException)
        {
            return Unhealthy;
        }
    }

    private async Task<ProbeResult> AskAppAsync(ProxyRequest request, ProbeRequest probe)
    {
        if (request.Connection.App is not { } port)
        {
            return ProbeResult.Unhealthy;
        }

        var isHttp2 = await apps.UsesHttp2Async(port, probe.IsGrpc, request.IsFromHttp2, request.Aborted);
        using var message = probe.CreateMessage(isHttp2);
        message.Headers.TryAddWithoutValidation(HeaderRules.ForwardedClientCertificate, request.Connection.ClientCertificateHeader);
        using var response = await (isHttp2 ? apps.Http2(port) : apps.Http11(port)).SendAsync(message, request.Aborted);
        return await probe.JudgeAsync(response, request.Aborted);
    }
}
