using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Net;
using Konsul.Mesh.Server.Features.Ca;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>Sends requests to servers in other datacenters over mTLS, with server certificates on both sides. Thread-safe.</summary>
internal sealed class DatacenterClient(DatacenterDirectory directory, ServerCertificate certificate) : IDisposable
{
    /// <summary>The size limit for a buffered response, in bytes.</summary>
    private const int MaxResponseBytes = 64 * 1024 * 1024;

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    /// <summary>A dead peer is detected within twice this interval.</summary>
    private static readonly TimeSpan PingAfter = TimeSpan.FromSeconds(2);

    /// <summary>Forces new handshakes, so that peers are verified again after the trusted roots change.</summary>
    private static readonly TimeSpan ConnectionLife = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, Link> _links = new(StringComparer.Ordinal);

    private sealed record Link(SslStreamCertificateContext Shown, HttpMessageInvoker Invoker);

    /// <summary>Tries a datacenter's servers in turn, moving on if the connection fails or a read-only request gets no response.</summary>
    /// <param name="make">Creates the request for each server address.</param>
    /// <param name="cancellationToken">Also cancels reading the response body.</param>
    /// <returns>The response, once its headers have arrived.</returns>
    /// <exception cref="ApiException">No server is reachable.</exception>
    public async Task<HttpResponseMessage> SendAsync(string datacenter, Func<string, HttpRequestMessage> make, CancellationToken cancellationToken)
    {
        foreach (var server in directory.Find(datacenter)?.ServersByPreference ?? [])
        {
            var request = make(server);
            try
            {
                return await SendToAsync(datacenter, request, cancellationToken);
            }
            catch (HttpRequestException e) when (request.Method == HttpMethod.Get || e.HttpRequestError is
                HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError or HttpRequestError.SecureConnectionError)
            {
                directory.RecordFailure(datacenter, server);
            }
            catch (HttpRequestException e)
            {
                throw ApiException.DatacenterUnreachable(e.Message);
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                directory.RecordFailure(datacenter, server);
            }
        }

        throw ApiException.DatacenterUnreachable();
    }

    /// <param name="datacenter">The server's expected datacenter; empty for any.</param>
    public Task<HttpResponseMessage> SendToAsync(string datacenter, HttpRequestMessage request, CancellationToken cancellationToken)
    {
        (request.Version, request.VersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionOrLower);

        // It becomes the SNI, in case the address is a mesh gateway's.
        request.Headers.Host = ServiceSni.Servers;
        return InvokerFor(datacenter).SendAsync(request, cancellationToken);
    }

    /// <summary>Reads the body of a successful response.</summary>
    /// <exception cref="ApiException">The response has an error status.</exception>
    public static async Task<byte[]> ReadAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        await response.Content.LoadIntoBufferAsync(MaxResponseBytes, cancellationToken);
        return response.IsSuccessStatusCode
            ? await response.Content.ReadAsByteArrayAsync(cancellationToken)
            : throw ApiException.Failed($"{(int)response.StatusCode} {JsonValues.Shown(await response.Content.ReadAsStringAsync(cancellationToken))}");
    }

    /// <returns>The X-Consul-Index header; 0 if absent.</returns>
    public static ulong IndexOf(HttpResponseMessage response) =>
        response.Headers.TryGetValues("X-Consul-Index", out var values)
            && ulong.TryParse(values.First(), NumberStyles.None, null, out var index) ? index : 0;

    public static SocketsHttpHandler NewHandler(SslClientAuthenticationOptions tls) => new()
    {
        AllowAutoRedirect = false,
        UseProxy = false,
        UseCookies = false,
        ConnectCallback = HappyEyeballs.ConnectShuffledAsync,
        ConnectTimeout = ConnectTimeout,
        PooledConnectionLifetime = ConnectionLife,
        KeepAlivePingDelay = PingAfter,
        KeepAlivePingTimeout = PingAfter,
        KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests,
        EnableMultipleHttp2Connections = true,
        SslOptions = tls,
    };

    public void Dispose()
    {
        foreach (var link in _links.Values)
            link.Invoker.Dispose();
    }

    /// <summary>An invoker with an older certificate is left to the GC, because it may have requests in flight.</summary>
    private HttpMessageInvoker InvokerFor(string datacenter)
    {
        SslStreamCertificateContext shown;
        try
        {
            shown = certificate.Current;
        }
        catch (AuthenticationException e)
        {
            throw ApiException.DatacenterUnreachable(e.Message);
        }

        return _links.AddOrUpdate(datacenter, Make, (name, old) => ReferenceEquals(old.Shown, shown) ? old : Make(name)).Invoker;
        Link Make(string name) => new(shown, new HttpMessageInvoker(NewHandler(certificate.Dial(shown, name))));
    }
}
