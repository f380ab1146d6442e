using System.Security.Authentication;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>Replaces the TLS library's error about a corrupted frame when the server's port does not speak TLS.</summary>
internal sealed class PlaintextPortHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    private const string Message =
        "the port does not speak TLS: --server must name the gRPC port (8503 by default), not the HTTP port (8500)";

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
            throw new HttpRequestException(HttpRequestError.SecureConnectionError, Message);
        }
    }
}
