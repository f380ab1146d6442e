using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Server.Authorization;
using Konsul.Mesh.Server.Configuration;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Startup;

/// <summary>
/// Keeps a request that was admitted without ACLs from outliving that state. A server without <c>--acl-enabled</c> learns of the cluster's
/// ACLs only as it catches up, and a request that began before then would read or write the cluster's data unchecked. So until the server
/// has registered, writes wait and responses are checked again. Whenever ACLs come on, open reads and streams are reset.
/// </summary>
internal sealed class AclTransitionGuard
{
    private readonly ClusterSecurity _security;
    private readonly Task _registered;
    private readonly TimeProvider _time;
    private readonly HashSet<HttpContext> _unchecked = [];

    /// <param name="registered">Completes once this server has the cluster's settings.</param>
    public AclTransitionGuard(ClusterSecurity security, Task registered, TimeProvider time)
    {
        _security = security;
        _registered = registered;
        _time = time;
        security.Changed += (before, after) =>
        {
            if (before.Acl == AclMode.Off && after.Acl != AclMode.Off)
            {
                ResetUnchecked();
            }
        };
    }

    public Task InvokeAsync(HttpContext http, RequestDelegate next) => _security.HasAcls ? next(http) : WatchAsync(http, next);

    private async Task WatchAsync(HttpContext http, RequestDelegate next)
    {
        var isRead = HttpMethods.IsGet(http.Request.Method);
        if (!_registered.IsCompleted && isRead)
        {
            http.Response.OnStarting(() => ResetIfAclsAreOn(http));
        }
        else if (!_registered.IsCompleted && !await WaitForRegistrationAsync(http))
        {
            return;
        }

        // A PUT is short, and may be the very request that turns ACLs on.
        if (HttpMethods.IsPut(http.Request.Method))
        {
            await next(http);
            return;
        }

        lock (_unchecked)
        {
            _unchecked.Add(http);
        }

        try
        {
            await next(http);
        }
        finally
        {
            lock (_unchecked)
            {
                _unchecked.Remove(http);
            }
        }
    }

    /// <returns>False if the request was refused.</returns>
    private async Task<bool> WaitForRegistrationAsync(HttpContext http)
    {
        try
        {
            await _registered.WaitAsync(ApiMiddleware.LongestHold, _time, http.RequestAborted);
            return true;
        }
        catch (TimeoutException)
        {
            var refusal = ApiException.NoLeader();
            http.Response.StatusCode = refusal.Status;
            refusal.SetHeaders(http.Response);
            await http.Response.WriteAsync(refusal.Message, http.RequestAborted);
            return false;
        }
    }

    private Task ResetIfAclsAreOn(HttpContext http)
    {
        if (_security.HasAcls)
        {
            http.Abort();
        }

        return Task.CompletedTask;
    }

    /// <summary>Holds the lock, because Kestrel reuses a context once its request has left the set.</summary>
    private void ResetUnchecked()
    {
        lock (_unchecked)
        {
            foreach (var http in _unchecked.ToList())
            {
                http.Abort();
            }
        }
    }
}
