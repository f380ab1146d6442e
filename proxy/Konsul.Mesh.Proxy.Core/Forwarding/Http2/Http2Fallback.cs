using System.Net;
using Konsul.Mesh.Http.Http2;
using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Telemetry.Logging;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Http2;

/// <summary>Runs the general path on the streams of one HTTP/2 connection, in Kestrel's place.</summary>
internal sealed class Http2Fallback(
    IHttpApplication<RequestContext> application, ConnectionState state, IConnectionLifetimeNotificationFeature connection,
    TimeProvider time, ILogger log) : IDisposable
{
    /// <summary>Includes the features that are added later, so that the collection never grows while an upload reads it.</summary>
    private const int FeatureCapacity = 23;

    private readonly ConnectionAffinity _affinity = new(time);

    /// <summary>Serves the request and disposes the stream. Never throws.</summary>
    public async Task RunAsync(Http2ServerStream stream, int? mirrorSample)
    {
        try
        {
            using var lifetime = new Http2LifetimeFeature(stream);
            if (await ServeAsync(stream, lifetime, mirrorSample) is { } tunnel)
            {
                await tunnel.RunAsync();
                lifetime.OnResponseComplete();
                stream.WriteTrailers([]);
            }
        }
        catch (Exception e)
        {
            LogUnhandled(e);
        }
        finally
        {
            stream.Dispose();
        }
    }

    public void Dispose() => _affinity.Dispose();

    /// <summary>A method of its own, so that a tunnel does not keep the request's objects.</summary>
    /// <returns>The tunnel that follows an extended CONNECT; null if the response has ended.</returns>
    private async PooledTask<Tunnel?> ServeAsync(Http2ServerStream stream, Http2LifetimeFeature lifetime, int? mirrorSample)
    {
        var response = new Http2ResponseFeature(stream, lifetime, time);
        using var request = new Http2RequestFeature(stream, response, lifetime);
        var context = application.CreateContext(CreateFeatures(request, response, lifetime));
        context.MirrorSample = mirrorSample;
        var error = await ProcessAsync(context, response, lifetime);
        var tunnel = context.Tunnel;
        application.DisposeContext(context, error);
        return tunnel;
    }

    private async ValueTask<Exception?> ProcessAsync(RequestContext context, Http2ResponseFeature response, Http2LifetimeFeature lifetime)
    {
        Exception? error = null;
        try
        {
            await application.ProcessRequestAsync(context);
            if (!lifetime.IsAborted && context.Tunnel is null)
            {
                await response.CompleteAsync();
            }

            await response.RunCompletedCallbacksAsync();
        }
        catch (Exception e) when (e is IOException or OperationCanceledException && lifetime.IsAborted)
        {
            // The client is gone.
        }
        catch (Exception e)
        {
            using var scope = log.BeginTraceScope(context.TraceId);
            LogUnhandled(error = e);
            response.Fail();
        }

        if (!response.HasStarted)
        {
            response.StatusCode = StatusCodes.Status499ClientClosedRequest;
        }

        return error;
    }

    private FeatureCollection CreateFeatures(
        Http2RequestFeature request, Http2ResponseFeature response, Http2LifetimeFeature lifetime) =>
        new(FeatureCapacity)
        {
            [typeof(IHttpRequestFeature)] = request,
            [typeof(IRequestBodyPipeFeature)] = request,
            [typeof(IHttpRequestBodyDetectionFeature)] = request,
            [typeof(IHttpRequestTrailersFeature)] = request,
            [typeof(IHttpExtendedConnectFeature)] = request,
            [typeof(IHttpResponseFeature)] = response,
            [typeof(IHttpResponseBodyFeature)] = response,
            [typeof(IHttpResponseTrailersFeature)] = response,
            [typeof(IInformationalResponseWriter)] = response,
            [typeof(IHttpRequestLifetimeFeature)] = lifetime,
            [typeof(IConnectionLifetimeNotificationFeature)] = connection,
            [typeof(ConnectionState)] = state,
            [typeof(ConnectionAffinity)] = _affinity,

            // One for each request, because X-Forwarded-For may replace the address.
            [typeof(IHttpConnectionFeature)] = new HttpConnectionFeature
            {
                RemoteIpAddress = (state.Remote as IPEndPoint)?.Address,
                RemotePort = (state.Remote as IPEndPoint)?.Port ?? 0,
                LocalIpAddress = state.Listener.Address.Address,
                LocalPort = state.Listener.Address.Port,
            },
        };

    private void LogUnhandled(Exception e) => log.LogError(e, "Listener {Listener}: unhandled request error", state.Listener.Model.Name);
}
