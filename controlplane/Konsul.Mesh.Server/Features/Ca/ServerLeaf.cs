using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Konsul.Mesh.Ca;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Net;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Features.Ca;

/// <summary>
/// One of the server's own certificates. It is renewed on a timer, when the signing root changes, and on use if the wall clock has
/// stepped out of its validity period. While the CA cannot sign, the previous certificate stays in use.
/// </summary>
internal sealed class ServerLeaf : IDisposable
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(30);
    private readonly string _purpose;
    private readonly Func<ECDsa, IssuedCertificate> _sign;
    private readonly LeafIssuer _issuer;
    private readonly IRandom _random;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly ITimer _renewal;
    private readonly Lock _renewing = new();
    private volatile Leaf? _leaf;
    private volatile bool _isStarted;

    public ServerLeaf(
        string purpose, Func<ECDsa, IssuedCertificate> sign, LeafIssuer issuer, IRandom random, TimeProvider time, ILogger log)
    {
        (_purpose, _sign, _issuer, _random, _time, _log) = (purpose, sign, issuer, random, time, log);
        _renewal = time.CreateTimer(_ => Renew(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    private sealed record Leaf(IssuedCertificate Issued, SslStreamCertificateContext Context);

    /// <summary>Null until the CA has signed one.</summary>
    public SslStreamCertificateContext? Current
    {
        get
        {
            var leaf = _leaf;
            if (!NeedsReissue(leaf))
                return leaf?.Context;
            lock (_renewing)
            {
                if (NeedsReissue(_leaf))
                    Renew();
                return _leaf?.Context;
            }
        }
    }

    /// <summary>Call when the CA is open.</summary>
    public void Start()
    {
        if (!_isStarted)
            _issuer.SignerChanged += Renew;
        Renew();
        _isStarted = true;
    }

    public void Dispose()
    {
        _issuer.SignerChanged -= Renew;
        _renewal.Dispose();
    }

    private bool NeedsReissue(Leaf? leaf)
    {
        var now = _time.GetUtcNow();
        return _isStarted && !(leaf?.Issued.NotBefore <= now && now <= leaf.Issued.NotAfter) && _issuer.Authority.CanSignAt(now);
    }

    private void Renew()
    {
        // Serialized, so that the timer's certificate does not overwrite that of a newer root.
        lock (_renewing)
        {
            try
            {
                using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
                var issued = _sign(key);
                X509Certificate2Collection others = [.. issued.Chain.Skip(1).Select(c => X509CertificateLoader.LoadCertificate(c.Span))];
                _leaf = new Leaf(issued, TlsCertificate.CreateContext(issued.WithKey(key), others));

                // The upper bound covers a clock that was set back while signing.
                var after = RenewalSchedule.RenewAt(issued.NotBefore, issued.NotAfter, _random) - _time.GetUtcNow();
                _renewal.Change(TimeSpan.FromTicks(Math.Clamp(after.Ticks, 0, _issuer.Lifetime.Ticks)), Timeout.InfiniteTimeSpan);
            }
            catch (CryptographicException e)
            {
                _log.LogError("Failed to renew the server's {Purpose} certificate: {Reason}", _purpose, e.Message);
                _renewal.Change(RetryAfter, Timeout.InfiniteTimeSpan);
            }
        }
    }
}
