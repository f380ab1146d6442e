using System.Collections.Immutable;
using System.Net.Security;
using System.Security.Authentication;

namespace Konsul.Mesh.Settings.Tests.Vocabulary;

/// <summary>What the caller saw of one call, in the same terms for HTTP, gRPC and TCP.</summary>
/// <param name="Result">
/// The ID of the instance that served the call; otherwise an HTTP status, <see cref="Closed"/> or <see cref="Pending"/>.
/// </param>
internal sealed record Reply(string Result)
{
    public const string Closed = "closed";
    public const string Pending = "pending";

    /// <summary>An app repeats each request header in a response header with this prefix, and the target as the header "path".</summary>
    public const string EchoPrefix = "seen-";

    /// <summary>By name in lower case. The values of a repeated header are joined with commas.</summary>
    public ImmutableSortedDictionary<string, string> Headers { get; init; } = ImmutableSortedDictionary<string, string>.Empty;

    public string Body { get; init; } = "";

    /// <summary>Null for a call without TLS.</summary>
    public Handshake? Tls { get; init; }

    public override string ToString() => string.Join(' ', Headers.Select(header => $"[{header.Key}: {header.Value}]").Prepend(Result))
        + (Tls is null ? "" : $" {Tls}");

    internal sealed record Handshake(string CertificateSubject, SslProtocols Version, TlsCipherSuite CipherSuite);
}
