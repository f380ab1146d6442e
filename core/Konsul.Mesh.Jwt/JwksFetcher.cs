using System.Net.Security;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Jwt;

/// <summary>One download of a JWKS, and of any discovery document before it, under one timeout. Redirects are not followed.</summary>
public sealed class JwksFetcher(SslClientAuthenticationOptions tls, bool useProxy, TimeSpan timeout, TimeProvider time) : IDisposable
{
    private const int MaxBytes = 1024 * 1024;

    private readonly CancellationTokenSource _deadline = new(timeout, time);
    private readonly HttpClient _client = new(new UserAgentHandler(new SocketsHttpHandler
    {
        AllowAutoRedirect = false,
        UseCookies = false,
        UseProxy = useProxy,
        SslOptions = tls,
    }))
    { MaxResponseContentBufferSize = MaxBytes };

    /// <summary>JSON is UTF-8, whatever charset the response declares (RFC 8259, section 8.1).</summary>
    public async Task<string> GetAsync(Uri url, CancellationToken cancellation = default) =>
        UnicodeText.DecodeLossy(await GetBytesAsync(url, cancellation));

    public async Task<byte[]> GetBytesAsync(Uri url, CancellationToken cancellation = default)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(_deadline.Token, cancellation);
        try
        {
            return await _client.GetByteArrayAsync(url, either.Token);
        }
        catch (OperationCanceledException) when (_deadline.IsCancellationRequested)
        {
            throw new TimeoutException($"no response within {timeout.TotalMilliseconds} ms");
        }
    }

    public void Dispose()
    {
        _client.Dispose();
        _deadline.Dispose();
    }
}
