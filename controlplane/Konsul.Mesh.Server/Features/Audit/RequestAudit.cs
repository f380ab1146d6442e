using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Server.Features.Audit;

/// <summary>
/// Audits one HTTP request. An ordinary one is recorded when it ends. A sensitive one waits for a record before it writes, and for
/// another before it responds.
/// </summary>
internal sealed class RequestAudit(AuditLog log, HttpContext http) : IRequestAudit
{
    private readonly AuditScope _scope = new();
    private ApiContext? _context;
    private string? _path;
    private string? _forwardedTo;
    private long _id;
    private bool _wanted;
    private bool _started;
    private bool _finished;
    private bool _interrupted;

    public bool IsSensitive { get; private set; }

    /// <summary>The middleware. It comes first, to see the denials of those that follow.</summary>
    public static async Task InvokeAsync(AuditLog log, HttpContext http, RequestDelegate next)
    {
        var audit = new RequestAudit(log, http);
        http.Features.Set<IRequestAudit>(audit);
        AuditScope.Current = audit._scope;
        try
        {
            await next(http);
        }
        finally
        {
            audit.Finish();
            audit._scope.Close();
        }
    }

    public void Routed(ApiContext context)
    {
        _context = context;
        if (HttpMethods.IsOptions(http.Request.Method))
            return;
        _wanted = AuditPolicy.IsRecorded(context.Route, http.Request.Method);
        if (AuditPolicy.IsSensitive(context.Route))
            MarkSensitive();
    }

    public void AddResource(string resource, bool sensitive)
    {
        _scope.Add(resource);
        _wanted = true;
        if (sensitive)
            MarkSensitive();
    }

    public ValueTask BeforeHandlerAsync() =>
        IsSensitive && AuditPolicy.IsRecordedFirst(_context!.Route, http.Request.Method) ? StartAsync() : default;

    public ValueTask BeforeForwardingAsync(string datacenter)
    {
        _forwardedTo = datacenter;

        // The other datacenter authorizes it, and may know a token that this one does not.
        if (log.Acl.Enabled && log.Acl.Find(PresentedToken.Of(_context!)) is { } caller)
            _scope.Identify(caller);
        return IsSensitive ? StartAsync() : default;
    }

    public async ValueTask BeforeResponseAsync(int status)
    {
        // An error discloses no secret, and is recorded when the request ends.
        if (status < StatusCodes.Status400BadRequest && !await TryFinishAsync(status))
            throw Unavailable(_started ? "the response is withheld, and the request may have taken effect" : "the request is refused");
    }

    public void Interrupted() => _interrupted = true;

    private static ApiException Unavailable(string outcome) =>
        new(StatusCodes.Status503ServiceUnavailable, $"The audit log cannot be written, so {outcome}; see the server log");

    private void MarkSensitive()
    {
        if (IsSensitive)
            return;
        IsSensitive = _wanted = true;
        if (!http.Response.HasStarted)
            http.Response.OnStarting(GuardRawResponseAsync);
    }

    /// <summary>For a handler that writes to the response itself. It is too late for a 503.</summary>
    private async Task GuardRawResponseAsync()
    {
        var status = http.Response.StatusCode;
        if (!_started && status < StatusCodes.Status400BadRequest && !await TryFinishAsync(status))
            http.Abort();
    }

    private async ValueTask StartAsync()
    {
        if (!_started && !await log.TryWriteAsync(Record(AuditRecord.Started, null)))
            throw Unavailable("the request is refused");
        _started = true;
    }

    private async ValueTask<bool> TryFinishAsync(int status)
    {
        if (_finished)
            return true;
        var read = BlockingRead(status);
        if (!IsRepeat(read))
        {
            if (!await log.TryWriteAsync(Record(AuditRecord.Success, status)))
                return false;
            Remember(read);
        }

        return _finished = true;
    }

    private void Finish()
    {
        var status = http.Response.StatusCode;
        var result = status is 401 or 403 || (status >= 400 && _scope.MissingPermission is not null) ? AuditRecord.Denied
            : _interrupted ? AuditRecord.Unknown
            : status >= 400 ? AuditRecord.Failed
            : AuditRecord.Success;
        var (finished, read) = (_finished, _wanted && !_finished ? BlockingRead(status) : null);
        _finished = true;
        var isAbandonedWait = _interrupted && _context is { Blocked: true } && !_started && !http.Response.HasStarted;
        if (finished || isAbandonedWait || !(_wanted || _scope.Changed || result == AuditRecord.Denied) || IsRepeat(read))
            return;
        log.Enqueue(Record(result, _interrupted ? null : status));
        Remember(read);
    }

    /// <summary>Identifies a blocking query's caller and response; null for any other request.</summary>
    private UInt128? BlockingRead(int status) =>
        _context is { Blocked: true } context && !_started && status is 200 or 404
        && http.Response.Headers["X-Consul-Index"].ToString() is { Length: > 0 } index
            ? RecordedReads.KeyOf(
            [
                _scope.Caller?.AccessorId, log.Formatter.IdentityOf(http), http.Connection.RemoteIpAddress?.ToString(), http.Request.Method,
                context.Route.Pattern, context.Parameter, context.Namespace, context.Query.CacheKey(), index, .. _scope.Resources(),
            ])
            : null;

    private bool IsRepeat(UInt128? read) => read is { } key && !log.Writer.IsFailing && log.Reads.Contains(key);

    private void Remember(UInt128? read)
    {
        if (read is { } key && !log.Writer.IsFailing)
            log.Reads.Add(key);
    }

    private AuditRecord Record(string result, int? status)
    {
        // Kept, since a deleted token's accessor ID would be redacted in the second record.
        _path ??= log.Redact(_context is null ? UnroutedPath() : _context.Route.Pattern + _context.Parameter);
        return new AuditRecord(_id == 0 ? _id = log.NextId() : _id, http, _scope, http.Request.Method, _path, result)
        {
            Status = status,
            Query = _context?.Query,
            Namespace = _context?.Namespace,
            ForwardedTo = _forwardedTo,
        };
    }

    private string UnroutedPath()
    {
        var path = RequestTarget.Parse(http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget).CleanPath();
        return RequestTarget.Decode(path, plusIsSpace: false, printable: false) ?? path;
    }
}
