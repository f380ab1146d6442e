using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>
/// The organization's roots from --issuer-root. The mesh's own roots change with every renewal of its intermediate CA, so a copy of them
/// soon verifies no server. These last, and prove that a server's trust bundle is the real one. They never verify a workload.
/// </summary>
internal sealed class IssuerRoots
{
    private readonly string _path;

    /// <summary>The option, as the user writes it.</summary>
    private readonly string _name;

    private IssuerRoots(string path, string name)
    {
        _path = path;
        _name = name;
    }

    public static OptionSpec Option { get; } = OptionSpec.Text(
        "issuer-root", "Root certificates of the CA that issues the mesh's intermediate; they verify the servers across its renewals") with
    {
        Placeholder = "FILE",
    };

    /// <returns>Null without the option.</returns>
    /// <exception cref="StartupException">The file has no certificate (65).</exception>
    public static IssuerRoots? From(OptionValues values)
    {
        if (values.TextOrNull(Option.Name) is not { } path)
        {
            return null;
        }

        var roots = new IssuerRoots(path, values.Spelling[Option.Name]);
        return roots.TryRead(out _) is { } error ? throw new StartupException(ExitCode.BadFile, error) : roots;
    }

    /// <summary>Reads the file again, because it is needed rarely and may have gained a root since.</summary>
    /// <param name="intermediates">The chain that the server claims for its CA.</param>
    /// <returns>Why the certificate is not a server's under these roots, or null.</returns>
    public string? Refusal(X509Certificate2 leaf, X509Certificate2Collection intermediates, TrustDomain domain, DateTimeOffset now)
    {
        if (TryRead(out var roots) is { } error)
        {
            return error;
        }

        var result = SvidVerifier.For(new TrustBundle(domain, roots)).Verify(leaf, intermediates, now, SvidUsage.Server);
        if (!result.Accepted)
        {
            return $"The server's certificate is not valid under {_name}. {result.Reason}";
        }

        return result.Id.IsServer ? null : $"The peer identity {result.Id} is not a server identity.";
    }

    private string? TryRead(out ImmutableArray<ReadOnlyMemory<byte>> roots)
    {
        roots = [];
        try
        {
            var certificates = new X509Certificate2Collection();
            certificates.ImportPem(File.ReadAllText(_path));
            roots = [.. certificates.Select(certificate => (ReadOnlyMemory<byte>)certificate.RawData)];
            return roots.IsEmpty ? $"{_name} {_path}: the file contains no certificate" : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            return $"{_name} {_path}: {e.Message.TrimEnd('.')}";
        }
    }
}
