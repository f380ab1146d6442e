using System.Security.Authentication;

namespace Konsul.Mesh.Net;

/// <summary>Describes why a connection with TLS failed.</summary>
public static class TlsFailure
{
    /// <summary>SslStream and HttpClient wrap the reason for a failed handshake in exceptions that say "see inner exception".</summary>
    public static string ReasonOf(Exception e) =>
        e is AuthenticationException || e.InnerException is AuthenticationException ? e.GetBaseException().Message : e.Message;
}
