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

/// <summary>Requests to servers of other datacenters. Each side shows a certificate that names it a server of its datacenter. Any number of threads.</summary>
internal sealed class DatacenterClient(DatacenterDirectory directory, ServerCertificate certificate) : IDisposable
{
    public const string NoPath = ApiSettings.NoPath;

    /// <summary>Of one answer that is read whole.</summary>
    private const int MaxAnswer = 64 * 1024 * 1024;

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    /// <summary>A peer that is gone without a word is noticed within two of these.</summary>
    private static readonly TimeSpan PingAfter = TimeSpan.FromSeconds(2);

    /// <summary>What a server has proven counts for the roots that were trusted then: after a change of those it has to be proven again.</summary>
    private static readonly TimeSpan ConnectionLife = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, Link> _links = new(StringComparer.Ordinal);

    private sealed record Link(SslStreamCertificateContext Shown, HttpMessageInvoker Invoker);

    /// <summary>Asks a server of a datacenter, and the next one as long as none can be connected to, or answers what changes nothing.</summary>
    /// <param name="datacenter">Another one.</param>
    /// <param name="make">The request for the server of this address; called again for each.</param>
    /// <param name="cancellationToken">Gives up, also on reading the answer's body.</param>
    /// <returns>The answer's head.</returns>
    /// <exception cref="ApiException">None can be reached.</exception>
    public async Task<HttpResponseMessage> SendAsync(string datacenter, Func<string, HttpRequestMessage> make, CancellationToken cancellationToken)
    {
        foreach (var server in directory.Find(datacenter)?.InTurn ?? [])
        {
            var request = make(server);
            try
            {
                return await SendToAsync(datacenter, request, cancellationToken).ConfigureAwait(false);
            }
            catch (HttpRequestException e) when (request.Method == HttpMethod.Get || e.HttpRequestError is
                HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError or HttpRequestError.SecureConnectionError)
            {
                directory.WasSilent(datacenter, server);
            }
            catch (HttpRequestException e)
            {
                throw ApiException.Failed($"{NoPath}: {e.Message}");
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                directory.WasSilent(datacenter, server);
            }
        }

        throw ApiException.Failed(NoPath);
    }

    /// <param name="datacenter">Whose server it must be; empty for any.</param>
    /// <param name="request">Names the server.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public Task<HttpResponseMessage> SendToAsync(string datacenter, HttpRequestMessage request, CancellationToken cancellationToken)
    {
        (request.Version, request.VersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionOrLower);

        // It becomes the SNI, in case the address is a mesh gateway's.
        request.Headers.Host = ServiceSni.Servers;
        return InvokerFor(datacenter).SendAsync(request, cancellationToken);
    }

    /// <summary>The body of a good answer.</summary>
    /// <exception cref="ApiException">It was refused; says how.</exception>
    public static async Task<byte[]> ReadAsync(HttpResponseMessage answer, CancellationToken cancellationToken)
    {
        await answer.Content.LoadIntoBufferAsync(MaxAnswer, cancellationToken).ConfigureAwait(false);
        return answer.IsSuccessStatusCode
            ? await answer.Content.ReadAsByteArrayAsync(cancellationToken).ConfigureAwait(false)
            : throw ApiException.Failed($"{(int)answer.StatusCode} {JsonValues.Shown(await answer.Content.ReadAsStringAsync(cancellationToken).ConfigureAwait(false))}");
    }

    /// <returns>What the answer's state is numbered with; 0 without.</returns>
    public static ulong IndexOf(HttpResponseMessage answer) =>
        answer.Headers.TryGetValues("X-Consul-Index", out var values) && ulong.TryParse(values.First(), NumberStyles.None, null, out var index) ? index : 0;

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

    /// <summary>One that shows an older certificate is left to the collector: requests may be under way on it.</summary>
    private HttpMessageInvoker InvokerFor(string datacenter)
    {
        SslStreamCertificateContext shown;
        try
        {
            shown = certificate.Current;
        }
        catch (AuthenticationException e)
        {
            throw ApiException.Failed($"{NoPath}: {e.Message}");
        }

        return _links.AddOrUpdate(datacenter, Make, (name, old) => ReferenceEquals(old.Shown, shown) ? old : Make(name)).Invoker;
        Link Make(string name) => new(shown, new HttpMessageInvoker(NewHandler(certificate.Dial(shown, name))));
    }
}
