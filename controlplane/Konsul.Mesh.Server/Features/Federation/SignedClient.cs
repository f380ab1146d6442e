using System.Buffers;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>
/// Requests to other datacenters that the join token authenticates instead of certificates. They work before two datacenters share a
/// root, and after a long outage when they no longer do.
/// </summary>
internal sealed class SignedClient(string datacenter, TrustProof proof, TimeProvider time) : IDisposable
{
    private const int NonceBytes = 16;

    private readonly HttpMessageInvoker _invoker =
        new(new UserAgentHandler(DatacenterClient.NewHandler(new SslClientAuthenticationOptions().SkippingVerification())));

    /// <summary>Whether a call failed because of the other end or the network.</summary>
    public static bool IsFailure(Exception e) => e is HttpRequestException or IOException or OperationCanceledException or ApiException
        or DecodeException or JsonException or CryptographicException;

    /// <summary>Adds the calling datacenter and a timestamp to the request.</summary>
    /// <returns>The verified body; null if the server does not have the route.</returns>
    public async Task<byte[]?> QueryAsync(
        string server, string path, TrustRequest trustRequest, TimeSpan timeout, CancellationToken cancellation)
    {
        if (!HostPort.TryParse(server, out var address) || !proof.CanAuthenticate(address))
            throw ApiException.Failed("both datacenters need --join-token, unless they connect over loopback");
        (trustRequest.Datacenter, trustRequest.AskedAt) = (datacenter, (ulong)time.GetUtcNow().ToUnixTimeSeconds());
        trustRequest.Nonce = Convert.ToHexString(RandomNumberGenerator.GetBytes(NonceBytes));
        var bytes = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(bytes))
            trustRequest.Write(writer);

        using var deadline = new Deadline(timeout, time, cancellation);
        var asked = proof.OfRequest(bytes.WrittenSpan);
        using var request = new HttpRequestMessage(HttpMethod.Post, $"https://{server}{path}")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionOrLower,
            Content = new ReadOnlyMemoryContent(bytes.WrittenMemory),
            Headers = { { TrustProof.Header, asked }, { "Host", ServiceSni.Servers } },
        };
        using var response = await _invoker.SendAsync(request, deadline.Token);
        if (response.StatusCode == HttpStatusCode.NotFound)
            return null;
        var body = await DatacenterClient.ReadAsync(response, deadline.Token);
        var proven = response.Headers.TryGetValues(TrustProof.Header, out var values) ? values.First() : "";
        return TrustProof.AreSame(proven, proof.OfResponse(asked, body))
            ? body
            : throw ApiException.Failed("the response was not signed with this server's join token");
    }

    public void Dispose() => _invoker.Dispose();
}
