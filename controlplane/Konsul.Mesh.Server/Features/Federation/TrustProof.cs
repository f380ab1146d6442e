using System.Net;
using System.Security.Cryptography;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Raft.Host.Peers;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>
/// Authenticates a secondary and its primary with the shared join token before they have a common root. Each message carries a MAC, and the
/// response's MAC covers the request's, so an intermediary cannot alter either. The messages contain no secrets.
/// </summary>
/// <param name="token">Null: first contact over loopback only, as between the servers of one datacenter.</param>
/// <param name="isGuarded">ACLs are on, so loopback is not sufficient: a trusted datacenter receives all tokens.</param>
internal sealed class TrustProof(JoinToken? token, Func<bool> isGuarded)
{
    public const string Header = "X-Konsul-Proof";
    private const string RequestLabel = "secondary datacenter asks";
    private const string ResponseLabel = "primary datacenter answers";

    /// <summary>Empty without a token.</summary>
    public string OfRequest(ReadOnlySpan<byte> request) => Prove(RequestLabel, request);

    /// <param name="request">The request's MAC.</param>
    public string OfResponse(string request, ReadOnlySpan<byte> response) => Prove($"{ResponseLabel} {request}", response);

    /// <summary>Whether a response from this address can be authenticated.</summary>
    public bool CanAuthenticate(HostPort server) =>
        token is not null || server.Host == "localhost" || (IPAddress.TryParse(server.Host, out var address) && IsLoopback(address));

    public static bool AreSame(string one, string other) =>
        CryptographicOperations.FixedTimeEquals(System.Text.Encoding.UTF8.GetBytes(one), System.Text.Encoding.UTF8.GetBytes(other));

    /// <summary>Authenticates a request.</summary>
    public bool Holds(HttpContext http, ReadOnlySpan<byte> request) => token is null
        ? !isGuarded() && IsLoopback(http.Connection.RemoteIpAddress) && IsLoopback(http.Connection.LocalIpAddress)
        : AreSame(http.Request.Headers[Header].ToString(), OfRequest(request));

    private static bool IsLoopback(IPAddress? address) => address is not null && IPAddress.IsLoopback(address);

    private string Prove(string purpose, ReadOnlySpan<byte> message) => token is null ? "" : Convert.ToBase64String(token.Prove(purpose, message));
}
