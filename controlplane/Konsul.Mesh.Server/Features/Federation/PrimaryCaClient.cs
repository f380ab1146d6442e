using System.Buffers;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Text.Json;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Errors;
using Konsul.Mesh.Server.Features.Ca;
using Konsul.Mesh.State.Authority;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>The CA of the primary datacenter, as a secondary one asks it. Its key stays there.</summary>
internal sealed class PrimaryCaClient(ServerSettings settings, DatacenterDirectory directory, TrustProof proof, TimeProvider time)
    : IPrimaryCa, IDisposable
{
    public const string Path = "/v1/internal/federation/trust";
    private const int NonceBytes = 16;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>No root is known before the first answer, and after a long silence perhaps none any more: what is said proves itself.</summary>
    private readonly HttpMessageInvoker _invoker = new(DatacenterClient.NewHandler(new SslClientAuthenticationOptions
    {
        RemoteCertificateValidationCallback = static (_, certificate, _, _) => certificate is not null,
    }));

    /// <summary>Whose roots it vouches for.</summary>
    public string Datacenter => settings.Datacenter;

    /// <summary>Where it is.</summary>
    public string Primary => settings.PrimaryDatacenter;

    /// <exception cref="ApiException">Nobody there answers, or it is refused.</exception>
    public Task<PrimaryTrust> GetTrustAsync(CancellationToken cancellationToken) => AskAsync(default, cancellationToken);

    /// <summary>Has a root of this datacenter certified.</summary>
    /// <exception cref="ApiException">See above.</exception>
    public async Task<CrossSignature> CrossSignAsync(ReadOnlyMemory<byte> root, CancellationToken cancellationToken)
    {
        var trust = await AskAsync(root, cancellationToken).ConfigureAwait(false);
        return new CrossSignature(trust.ActiveId, trust.CrossSigned);
    }

    public void Dispose() => _invoker.Dispose();

    private async Task<PrimaryTrust> AskAsync(ReadOnlyMemory<byte> root, CancellationToken cancellationToken)
    {
        var question = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(question))
        {
            new TrustRequest
            {
                Datacenter = Datacenter,
                Nonce = Convert.ToHexString(RandomNumberGenerator.GetBytes(NonceBytes)),
                AskedAt = (ulong)time.GetUtcNow().ToUnixTimeSeconds(),
                Root = root,
            }.Write(writer);
        }

        var reason = "none of its servers is known; set --retry-join-wan";
        foreach (var server in (directory.Find(Primary)?.InTurn ?? []).Concat(settings.RetryJoinWan.Select(s => s.ToString())).Distinct())
        {
            try
            {
                return await AskAsync(server, question.WrittenMemory, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested
                && e is HttpRequestException or IOException or OperationCanceledException or ApiException or DecodeException or CryptographicException)
            {
                reason = $"{server}: {e.GetBaseException().Message}";
            }
        }

        throw ApiException.Failed($"Cannot establish trust with the primary datacenter {Primary}: {reason}");
    }

    private async Task<PrimaryTrust> AskAsync(string server, ReadOnlyMemory<byte> question, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(Patience, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        if (!HostPort.TryParse(server, out var address) || !proof.CanAsk(address))
            throw ApiException.Failed("both datacenters need --join-token, unless they connect over loopback");
        var asked = proof.OfQuestion(question.Span);
        using var request = new HttpRequestMessage(HttpMethod.Post, $"https://{server}{Path}")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionOrLower,
            Content = new ReadOnlyMemoryContent(question),
            Headers = { { TrustProof.Header, asked } },
        };
        using var answer = await _invoker.SendAsync(request, either.Token).ConfigureAwait(false);
        var body = await DatacenterClient.ReadAsync(answer, either.Token).ConfigureAwait(false);
        var proven = answer.Headers.TryGetValues(TrustProof.Header, out var values) ? values.First() : "";
        if (!TrustProof.AreSame(proven, proof.OfAnswer(asked, body)))
            throw ApiException.Failed("the response was not signed with this server's join token");
        var trust = PrimaryTrust.Shape.Decode(body);
        return trust.Roots.IsEmpty ? throw ApiException.Failed("the response contains no CA roots") : trust;
    }
}
