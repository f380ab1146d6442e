using Konsul.Mesh.Proxy.Core.ClientState;

namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>A key of a <see cref="KeyTable"/> that has an object. Only that table changes it, under its lock.</summary>
internal sealed class ActiveKey(string key, KeyDigest digest, KeyBudget budget)
{
    public string Key => key;

    public KeyDigest Digest => digest;

    public KeyBudget Budget => budget;

    /// <summary>The requests that have acquired it.</summary>
    public int Users { get; set; }

    public bool IsUsedSinceSweep { get; set; }

    /// <summary>What pays for the object between requests. Without a seat, it is dropped when its last request ends.</summary>
    public SharedAllowance.Account? Seat { get; set; }
}
