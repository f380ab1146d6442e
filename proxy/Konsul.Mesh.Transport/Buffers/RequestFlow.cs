namespace Konsul.Mesh.Transport.Buffers;

/// <summary>Requests that are alike, such as those of one caller to one route. Admission is fair among flows.</summary>
public sealed class RequestFlow
{
    /// <summary>The largest response that counts as small, in bytes.</summary>
    public const int SmallResponse = 64 * 1024;

    private int _active;

    /// <summary>Whether the last of its requests to end had a small response.</summary>
    public bool IsSmall { get; set; }

    /// <summary>Its requests that have been admitted and have not left.</summary>
    internal int Active => Volatile.Read(ref _active);

    internal void Add(int requests) => Interlocked.Add(ref _active, requests);
}
