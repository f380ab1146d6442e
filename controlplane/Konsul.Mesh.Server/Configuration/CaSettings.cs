using Konsul.Mesh.Ca;
using Konsul.Mesh.Ca.Rotation;
using Konsul.Mesh.State.Authority;

namespace Konsul.Mesh.Server.Configuration;

/// <summary>Certificate issuance settings: this server's options, overridden by the cluster's CA configuration.</summary>
internal sealed record CaSettings
{
    /// <summary>The minimum root lifetime, in leaf lifetimes. Less would leave no time between rotations.</summary>
    public const int MinRootToLeafTtlRatio = 4;

    public TimeSpan LeafTtl { get; init; } = LeafPolicy.DefaultLifetime;

    /// <summary>Applies to newly generated roots.</summary>
    public TimeSpan RootTtl { get; init; } = CertificateAuthority.DefaultRootLifetime;

    /// <summary>0: no limit.</summary>
    public int CsrMaxPerSecond { get; init; } = 50;

    /// <summary>0: derived from the processor count.</summary>
    public int CsrMaxConcurrent { get; init; }

    /// <summary>The key of generated roots.</summary>
    public KeySpec Key { get; init; } = KeySpec.Default;

    public TimeSpan PublishWait { get; init; } = RotationPolicy.DefaultPublishWait;

    public TimeSpan Skew { get; init; } = RotationPolicy.DefaultSkew;

    public IssuerSettings Issuer { get; init; } = new();

    public CaSettings With(CaConfig? config) => config is null ? this : this with
    {
        LeafTtl = config.LeafCertTtl ?? LeafTtl,
        RootTtl = config.RootCertTtl ?? RootTtl,
        CsrMaxPerSecond = config.CsrMaxPerSecond ?? CsrMaxPerSecond,
        CsrMaxConcurrent = config.CsrMaxConcurrent ?? CsrMaxConcurrent,
        Key = (config.PrivateKeyType is { } type ? KeySpec.DefaultFor(type) : Key) is var key && config.PrivateKeyBits is { } bits
            ? key with { Bits = bits }
            : key,
    };

    /// <summary>The schedule for rotating away from a root.</summary>
    public RotationPolicy PolicyFor(CaRoot active) => new()
    {
        LeafLifetime = active.LongestLeaf > LeafTtl ? active.LongestLeaf.Value : LeafTtl,
        PublishWait = PublishWait,
        Skew = Skew,
    };
}
