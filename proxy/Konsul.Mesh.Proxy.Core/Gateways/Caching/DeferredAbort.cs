using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Gateways.Caching;

/// <summary>Lets a request to the origin outlive its client while other clients need its response. It replaces the abort token.</summary>
internal sealed class DeferredAbort : IDisposable
{
    /// <summary>The response may be an endless stream.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(10);

    private readonly HttpContext _http;
    private readonly Func<bool> _isNeeded;
    private readonly CancellationToken _clientGone;
    private readonly CancellationTokenRegistration _registration;

    [SuppressMessage("Usage", "CA2213", Justification = "Disposal would race with a late abort. Its timer is stopped instead.")]
    private readonly CancellationTokenSource _aborted;

    /// <param name="isNeeded">Asked from any thread, once the client has gone.</param>
    public DeferredAbort(HttpContext http, Func<bool> isNeeded, TimeProvider time)
    {
        (_http, _isNeeded, _clientGone) = (http, isNeeded, http.RequestAborted);
        _aborted = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        http.RequestAborted = _aborted.Token;
        _registration = _clientGone.UnsafeRegister(static a => ((DeferredAbort)a!).OnClientGone(), this);
    }

    /// <summary>Call it when the response may have ceased to be needed.</summary>
    public void Review()
    {
        if (_clientGone.IsCancellationRequested && !_isNeeded())
        {
            // The callbacks run on the thread pool: the caller may be in the middle of the response.
            _ = _aborted.CancelAsync();
        }
    }

    public void Dispose()
    {
        _registration.Dispose();
        _aborted.CancelAfter(Timeout.InfiniteTimeSpan);
        _http.RequestAborted = _clientGone;
    }

    private void OnClientGone()
    {
        _aborted.CancelAfter(Grace);
        Review();
    }
}
