using System.Net;

namespace Konsul.Mesh.Server.Features.Issuers;

/// <summary>The issuer delivered no usable intermediate. The message is stored and shown, so it never quotes a credential.</summary>
internal sealed class IssuerException(string message) : Exception(message)
{
    /// <summary>Set if Vault refused a request.</summary>
    public HttpStatusCode? Status { get; init; }
}
