using System.Net;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Proxy.Core.Identity;
using Konsul.Mesh.Proxy.Core.Jwt;
using Konsul.Mesh.Proxy.Core.Resilience;
using Konsul.Mesh.Telemetry.Families;
using Konsul.Mesh.Telemetry.Logging;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.ExternalAuthorization;

/// <summary>The pipeline stage that runs a request's authorization checks in order, and applies their edits.</summary>
internal sealed class ExternalAuthorizer(
    CheckSender sender, BodyBuffers bodies, IdentityState identity, AuthorizationMetrics metrics, TimeProvider time, ILogger log)
{
    private static readonly LocalReply Canceled =
        new(StatusCodes.Status499ClientClosedRequest, ResponseFlag.DC, "the client canceled the request") { Body = [] };

    private readonly LogThrottle _failureLog = new(TimeSpan.FromSeconds(10), time);
    private readonly CheckSlots _slots = new();
    private volatile IReadOnlyList<ExternalCheck>? _ingressChecks;

    /// <summary>Null for none.</summary>
    public IReadOnlyList<ExternalCheck>? IngressChecks
    {
        get => _ingressChecks;
        set => _ingressChecks = value is { Count: > 0 } ? value : null;
    }

    /// <summary>Only the general path can read the start of a body without consuming it, and withdraw an announced trailer.</summary>
    /// <param name="checks">Null for none.</param>
    public static bool NeedsGeneralPath(IReadOnlyList<ExternalCheck>? checks, ProxyRequest request) =>
        checks is not null && request.BodyLength != 0 && (checks.Any(c => c.MaxRequestBytes > 0) || request.Header("Trailer").Count > 0);

    /// <summary>The checks of a request at an ingress gateway. One on the wrong path has none, having arrived before them.</summary>
    public IReadOnlyList<ExternalCheck>? IngressChecksFor(ProxyRequest request) =>
        IngressChecks is { } checks && CanRun(checks, request) ? checks : null;

    /// <returns>Null if every check allows the request.</returns>
    public async PooledTask<LocalReply?> AuthorizeAsync(ProxyRequest request, IReadOnlyList<ExternalCheck> checks)
    {
        // A peer's request is on the wrong path only if it raced with the check's arrival. The flag lets its sidecar retry.
        if (!CanRun(checks, request))
            return LocalReply.Unavailable(ResponseFlag.NR, "the authorization settings have changed");

        var loop = EventLoop.Current;
        var (body, reply) = GeneralPath.ContextOf(request) is { } context ? await ReadBodyAsync(context, checks) : default;
        reply ??= await RunAsync(request, checks, body);
        await new LoopSwitch(loop);
        return reply;
    }

    private static bool CanRun(IReadOnlyList<ExternalCheck> checks, ProxyRequest request) =>
        GeneralPath.Serves(request) || !NeedsGeneralPath(checks, request);

    private async ValueTask<(ReadOnlyMemory<byte>, LocalReply?)> ReadBodyAsync(RequestContext request, IReadOnlyList<ExternalCheck> checks)
    {
        var wanted = checks.Max(c => c.MaxRequestBytes);
        if (wanted == 0 || !request.Body.Exists || Upgrade.IsWebSocketOverHttp2(request.Http))
            return default;
        if (TooLarge(request.BodyLength) is { } declared)
            return (default, declared);

        // One more byte tells whether the body is partial.
        var (body, failure) = await bodies.PeekAsync(request, wanted + 1);
        return (body, failure ?? TooLarge(body.Length));

        LocalReply? TooLarge(long? length) => checks.Any(c => c.MaxRequestBytes > 0 && length > c.MaxRequestBytes && !c.AllowPartialMessage)
            ? new(StatusCodes.Status413PayloadTooLarge, ResponseFlag.UAEX, "the request body is too large for external authorization")
            {
                GrpcCode = GrpcStatus.ResourceExhausted,
            }
            : null;
    }

    private async PooledTask<LocalReply?> RunAsync(ProxyRequest request, IReadOnlyList<ExternalCheck> checks, ReadOnlyMemory<byte> body)
    {
        var headers = new CheckedHeaders(request);
        List<(string Name, string? Value)> query = [];
        foreach (var check in checks)
        {
            var result = await CheckAsync(check, request, headers, body);
            if (request.Aborted.IsCancellationRequested)
                return Canceled;
            if (Conclude(check, result, request.Connection.Service) is { } reply)
                return reply;

            headers.Apply(check, result);
            query.AddRange(result.Query);
            if (result.ResponseHeaders.Where(h => CheckedHeaders.IsEditable(h.Field.Name)).ToList() is [_, ..] edits)
                request.EditResponse(response => edits.ForEach(edit => edit.ApplyTo(response)));
        }

        Forward(request, headers, query);
        return null;
    }

    private async PooledTask<CheckResult> CheckAsync(
        ExternalCheck check, ProxyRequest request, CheckedHeaders headers, ReadOnlyMemory<byte> body)
    {
        var external = request.Connection.ExternalService;
        if (check.Error is { } error)
            return CheckResult.Invalid($"the check is invalid: {error.Message}");

        // A service's own check would let its tenant use the shared terminating gateway's identity and loopback ports.
        if (external is not null && !check.IsMeshWide)
            return CheckResult.Invalid("a terminating gateway runs only the checks of proxy-defaults");

        var isPartial = check.MaxRequestBytes == 0 || body.IsEmpty ? null : body.Length > check.MaxRequestBytes ? "true" : "false";
        HeaderRules.Set(new FieldListEditor(headers.Fields), CheckedHeaders.PartialBody, isPartial);
        body = body[..Math.Min(body.Length, check.MaxRequestBytes)];
        if (!_slots.TryEnter(check.Target))
            return CheckResult.Unavailable($"more than {CheckSlots.PerAuthorizer} checks are in progress");

        try
        {
            var message = check.IsGrpc
                ? GrpcCheck.Encode(check, request, headers.Fields, body, external?.Model.Config.Identity ?? identity.Current?.Identity.Id)
                : HttpCheck.Encode(check, request, headers.Fields, body);
            var call = new CheckCall(request, message, check.IsGrpc);
            request.Trace?.Inject(call.EditHeaders());
            var result = await sender.SendAsync(check, call);
            return result.Set.Concat(result.Append).Concat(result.ResponseHeaders.Select(h => h.Field)).All(CheckedHeaders.IsValid)
                ? result
                : CheckResult.Invalid("the response has an invalid header");
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or RegexMatchTimeoutException)
        {
            return CheckResult.Invalid(e.Message);
        }
        finally
        {
            _slots.Leave(check.Target);
        }
    }

    /// <summary>Records a result. The cause of an error goes to the log, because it may name internal services.</summary>
    private LocalReply? Conclude(ExternalCheck check, CheckResult result, string service)
    {
        var failsOpen = result.IsUnavailable && check.FailureModeAllow;
        var label = failsOpen ? "failure_mode_allowed" : result.Error is not null ? "error" : result.Denial is null ? "ok" : "denied";
        metrics.External(service, check.StatPrefix.Length > 0 ? check.StatPrefix : check.Target, label).Inc();
        if (result.Error is null)
            return result.Denial;

        if (_failureLog.TryAcquire())
            log.LogWarning("External authorization of {Service} by {Authorizer} failed: {Reason}", service, check.Target, result.Error);
        return failsOpen ? null : new(check.StatusOnError, ResponseFlag.UAEX, "external authorization failed");
    }

    /// <summary>A gateway routes by the edited headers. A peer's request keeps its own, by which a changed intention judges it.</summary>
    private static void Forward(ProxyRequest request, CheckedHeaders headers, List<(string Name, string? Value)> query)
    {
        if (GeneralPath.ContextOf(request) is { RequestHeaders.Trailer.Count: > 0 } context)
            context.RequestHeaders.Trailer = headers.Fields.ValueOf("Trailer");
        if (request.Connection.Peer is null)
        {
            RequestTokens.Apply(request.Services.Tokens, request.Tokens, request.EditHeaders());
            headers.CopyEditsTo(request.EditHeaders());
        }
        else
        {
            request.BeforeSend = headers.CopyEditsTo;
        }

        // After a route's rewrite, which starts from the client's target.
        if (query.Count > 0)
            request.EditSentTarget(target => EditQuery(target, query));
    }

    private static string EditQuery(string target, List<(string Name, string? Value)> edits)
    {
        var parts = target.Split('?', 2);
        List<string> parameters = parts is [_, { Length: > 0 } query] ? [.. query.Split('&')] : [];
        foreach (var (name, value) in edits)
        {
            parameters.RemoveAll(p => WebUtility.UrlDecode(p.Split('=')[0]) == name);
            if (value is not null)
                parameters.Add($"{Uri.EscapeDataString(name)}={Uri.EscapeDataString(value)}");
        }

        return parameters.Count == 0 ? parts[0] : $"{parts[0]}?{string.Join('&', parameters)}";
    }
}
