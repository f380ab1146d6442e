using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Networking;
using Konsul.Mesh.Proxy.Core.Outbound;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Transport.Loops;

namespace Konsul.Mesh.Proxy.Core.ExternalAuthorization;

/// <summary>Sends a check to its authorizer within the check's timeout.</summary>
/// <param name="byHost">The cluster of a route.</param>
/// <param name="loopback">The connections to a check's URI.</param>
internal sealed class CheckSender(
    Func<string, RoutedCluster?> byHost, Func<ExternalCheck, AppClient> loopback, RetryingSender sender, TimeProvider time)
{
    private const int MaxAttempts = 3;

    private static readonly TimeSpan RoutePoll = TimeSpan.FromMilliseconds(10);

    /// <exception cref="Google.Protobuf.InvalidProtocolBufferException">The reply is malformed.</exception>
    public async PooledTask<CheckResult> SendAsync(ExternalCheck check, CheckCall call)
    {
        var failure = await (check.Uri is null ? ToServiceAsync(check, call) : ToUriAsync(check, call));
        if (call.Reply is not { } reply)
            return CheckResult.Unavailable(failure ?? "the call was canceled");
        if (call.PeerFlag == ResponseFlag.None)
            return check.IsGrpc ? GrpcCheck.Decode(check, reply) : HttpCheck.Decode(check, reply);

        // A refusal is no outage: a client could provoke it in order to fail open.
        var reason = $"the authorizer's proxy replied with the flag {call.PeerFlag}";
        var isRefused = call.PeerFlag is ResponseFlag.INT or ResponseFlag.UAEX or ResponseFlag.RL or ResponseFlag.DPE;
        return isRefused ? CheckResult.Invalid(reason) : CheckResult.Unavailable(reason);
    }

    private async PooledTask<string?> ToServiceAsync(ExternalCheck check, CheckCall call)
    {
        // A new check arrives just before its route.
        var left = check.Timeout;
        RoutedCluster? cluster;
        while ((cluster = byHost(check.RouteHost)) is null || cluster.Model.Config.Service != check.Service)
        {
            if ((left -= RoutePoll) <= TimeSpan.Zero || call.Aborted.IsCancellationRequested)
                return "the proxy has no route to the authorizer";
            await call.DelayAsync(RoutePoll);
        }

        var rule = cluster.Routes?.Match(call);
        var plan = rule?.Next() ?? new(cluster, RoutePolicy.Default);
        call.Cluster = plan.Cluster;
        call.RewriteTarget(string.Concat(rule?.Paths.Rewrite(call.Target.Path) ?? call.Target.Path, call.Target.Query));
        plan.Steps?.RequestHeaders?.Apply(call.EditHeaders(), call);
        return (await sender.SendAsync(call, plan.Policy with { RequestTimeout = left }))?.Reason;
    }

    private async PooledTask<string?> ToUriAsync(ExternalCheck check, CheckCall call)
    {
        using var timeouts = RequestTimeouts.Of(check.Timeout, default, time.OnCurrentLoop());
        timeouts?.Begin();
        for (var attempt = 1; ; attempt++)
        {
            var result = await call.SendAsync(loopback(check), timeouts);
            if (attempt == MaxAttempts || result.Classify(timeouts) is not (AttemptOutcome.Unprocessed or AttemptOutcome.Reset))
                return result.Finish(call, "the authorizer", timeouts)?.Reason;
        }
    }
}
