using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Telemetry.Logging;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Kubernetes.Webhooks;

/// <summary>Serves AdmissionReviews over HTTPS. An internal error is a 500, so the webhook's failurePolicy decides.</summary>
/// <param name="handlers">By path.</param>
internal sealed class WebhookListener(
    IReadOnlyDictionary<string, Func<AdmissionRequest, CancellationToken, Task<AdmissionResult>>> handlers,
    Func<SslStreamCertificateContext?> certificate,
    LoggingSetup logging) : IAsyncDisposable
{
    /// <summary>A review holds two objects of up to 3 MiB.</summary>
    private const int MaxBodyBytes = 7 << 20;

    private static readonly JsonDocumentOptions Json = new() { AllowDuplicateProperties = false, MaxDepth = 256 };
    private static readonly TimeSpan QuietPeriod = TimeSpan.FromSeconds(1);
    private readonly ILogger _log = logging.Factory.CreateLogger<WebhookListener>();
    private WebApplication? _app;
    private volatile bool _isDraining;

    /// <returns>The bound port.</returns>
    /// <exception cref="StartupException">The address cannot be bound.</exception>
    public async Task<int> StartAsync(IPEndPoint address, CancellationToken cancellation)
    {
        var builder = BareHost.CreateBuilder(logging);
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxRequestBodySize = MaxBodyBytes;
            if (address.Address.Equals(IPAddress.Any))
                kestrel.ListenAnyIP(address.Port, UseTls);
            else
                kestrel.Listen(address, UseTls);
        });
        _app = builder.Build();
        _app.Run(HandleAsync);
        try
        {
            await _app.StartAsync(cancellation);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw new StartupException(ExitCode.Unavailable, $"cannot listen on --webhook-addr {address}: {e.Message}", e);
        }

        return new Uri(_app.Urls.First()).Port;
    }

    /// <summary>
    /// Asks busy clients to close their connections. The API server keeps a connection after the endpoint's removal, and refuses a pod
    /// whose review it sends just as this side closes it.
    /// </summary>
    public Task DrainAsync(TimeProvider time)
    {
        _isDraining = true;
        return Task.Delay(QuietPeriod, time);
    }

    public async ValueTask DisposeAsync()
    {
        if (_app is null)
            return;
        await _app.StopAsync(TimeSpan.FromSeconds(5));
        await _app.DisposeAsync();
    }

    private void UseTls(ListenOptions listen) => listen.UseHttps(new TlsHandshakeCallbackOptions
    {
        OnConnection = _ => ValueTask.FromResult(new SslServerAuthenticationOptions
        {
            ServerCertificateContext = certificate() ?? throw new AuthenticationException("the webhook certificate is not loaded yet"),
        }),
    });

    private async Task HandleAsync(HttpContext http)
    {
        if (_isDraining && HttpProtocol.IsHttp11(http.Request.Protocol))
            http.Response.Headers.Connection = "close";
        if (!handlers.TryGetValue(http.Request.Path.Value ?? "", out var handler) || !HttpMethods.IsPost(http.Request.Method))
        {
            await PlainResponse.WriteAsync(http, 404, $"expected POST {string.Join(" or ", handlers.Keys)}\n");
            return;
        }

        try
        {
            var body = await JsonNode.ParseAsync(http.Request.Body, documentOptions: Json, cancellationToken: http.RequestAborted);
            var (uid, request) = AdmissionReview.Read(body);
            var result = await handler(request, http.RequestAborted);
            if (!result.IsAllowed)
                _log.LogInformation("Denied a {Kind} in {Namespace}: {Reason}", request.Kind, request.Namespace, result.Message);
            http.Response.ContentType = "application/json";
            await http.Response.WriteAsync(AdmissionReview.Write(uid, result).ToJsonString(), http.RequestAborted);
        }
        catch (JsonException e)
        {
            await PlainResponse.WriteAsync(http, 400, e.Message + "\n");
        }
        catch (Exception e)
            when (e is not Microsoft.AspNetCore.Http.BadHttpRequestException && !http.RequestAborted.IsCancellationRequested)
        {
            _log.LogError(e, "Admission request to {Path} failed.", http.Request.Path);
            await PlainResponse.WriteAsync(http, 500, "internal error; see the log of konsul-controller\n");
        }
    }
}
