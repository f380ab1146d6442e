using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Model.Authorization;
using Konsul.Mesh.Net;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.Identity;

/// <summary>Caches a gateway's certificate, CA and htpasswd files, and reloads them when they change. Thread-safe.</summary>
internal sealed class FileSecrets(TimeProvider time, ILogger log)
{
    /// <summary>No path has this character, so an entry that names one file for two purposes gets two secrets.</summary>
    private const string NoKeyOfUsers = "\0";

    private readonly Dictionary<(string, string), IFileSecret> _known = [];

    /// <summary>Whether the exception indicates an unreadable or invalid file.</summary>
    public static bool IsUnusable(Exception e) => e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException;

    /// <summary>A certificate with its chain, and its key.</summary>
    /// <exception cref="Exception">See <see cref="IsUnusable"/>.</exception>
    /// <param name="mayWait">Unusable files are no error, and are loaded once they are valid.</param>
    public FileSecret<SslStreamCertificateContext> Certificate(string certificate, string key, bool mayWait = false) =>
        Get<SslStreamCertificateContext>((certificate, key), () => new([certificate, key], texts =>
        {
            X509Certificate2Collection all = [];
            all.ImportPem(texts[0]);
            return TlsCertificate.CreateContext(PemText.ReadCertificate(texts[0], texts[1]), [.. all.Skip(1)]);
        }, CheckValidity), mayWait);

    /// <summary>Trusted CA certificates.</summary>
    /// <exception cref="Exception">See <see cref="IsUnusable"/>.</exception>
    /// <param name="mayWait">Unusable files are no error, and are loaded once they are valid.</param>
    public FileSecret<X509Certificate2Collection> Roots(string path, bool mayWait = false) =>
        Get<X509Certificate2Collection>((path, ""), () => new([path], texts =>
        {
            X509Certificate2Collection all = [];
            all.ImportPem(texts[0]);
            return all.Count > 0 ? all : throw new CryptographicException($"{path} contains no certificate.");
        }), mayWait);

    /// <summary>An htpasswd file, which is loaded once it can be read.</summary>
    public FileSecret<UserList> Users(string path) =>
        Get<UserList>((path, NoKeyOfUsers), () => new([path], texts => new UserList(new PasswordFile(texts[0]))), mayWait: true);

    /// <summary>Those of certificates and roots.</summary>
    public IReadOnlyList<string> Errors()
    {
        lock (_known)
        {
            return [.. _known.Values.Where(s => s is not FileSecret<UserList>).Select(s => s.Error).OfType<string>()];
        }
    }

    /// <summary>It reads without the lock, so a file on a frozen disk holds up neither a snapshot nor the next call.</summary>
    public void Refresh()
    {
        IFileSecret[] secrets;
        lock (_known)
        {
            secrets = [.. _known.Values];
        }

        Array.ForEach(secrets, secret => secret.Refresh(log));
    }

    /// <summary>Evicts unused secrets. They are reloaded if requested again.</summary>
    public void Keep(IEnumerable<IFileSecret> used, IEnumerable<(string, string)> usedFiles)
    {
        lock (_known)
        {
            foreach (var files in _known.Where(k => !used.Contains(k.Value)).Select(k => k.Key).Except(usedFiles).ToList())
            {
                _known.Remove(files);
            }
        }
    }

    private string? CheckValidity(SslStreamCertificateContext chain)
    {
        var now = time.GetUtcNow().UtcDateTime;
        var (from, until) = (chain.TargetCertificate.NotBefore.ToUniversalTime(), chain.TargetCertificate.NotAfter.ToUniversalTime());
        return now > until ? $"The certificate expired at {until:u}." : now < from ? $"The certificate is not valid until {from:u}." : null;
    }

    private FileSecret<T> Get<T>((string, string) files, Func<FileSecret<T>> make, bool mayWait = false)
        where T : class
    {
        lock (_known)
        {
            if (_known.TryGetValue(files, out var known))
            {
                return (FileSecret<T>)known;
            }

            var secret = make();
            if (mayWait)
                secret.Refresh(log);
            else
                secret.Load();
            _known.Add(files, secret);
            return secret;
        }
    }
}
