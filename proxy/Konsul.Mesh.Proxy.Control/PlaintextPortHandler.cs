using System.Security.Authentication;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>Puts the cause of a failed request in its message, such as a port that does not speak TLS.</summary>
/// <param name="serverOption">The option that names the servers.</param>
internal sealed class PlaintextPortHandler(HttpMessageHandler inner, Func<string> serverOption) : DelegatingHandler(inner)
{
    /// <summary>Set once the server has presented a certificate, after which a failed handshake has another cause.</summary>
    public bool SpeaksTls { get; set; }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        try
        {
            return await base.SendAsync(request, cancellationToken);
        }
        catch (HttpRequestException e) when (!SpeaksTls && e.InnerException is AuthenticationException { InnerException: null })
        {
            throw new HttpRequestException(
                HttpRequestError.SecureConnectionError,
                $"the port does not speak TLS: {serverOption()} must name the gRPC port (8503 by default), not the HTTP port (8500)");
        }
        catch (HttpRequestException e) when (e.GetBaseException().Message is var cause
            && !e.Message.Contains(cause, StringComparison.Ordinal))
        {
            var step = e.HttpRequestError == HttpRequestError.SecureConnectionError ? "TLS handshake failed" : e.Message.TrimEnd('.');
            throw new HttpRequestException(e.HttpRequestError, $"{step}: {cause}", e.InnerException);
        }
    }
}
