using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Streaming;

/// <summary>The client's resources of one type, with ACK and NACK counts since startup.</summary>
public sealed record ResourceTypeState
{
    private readonly Func<IEnumerable<KeyValuePair<string, string>>> _versions;

    internal ResourceTypeState(ResourceType type, Func<IEnumerable<KeyValuePair<string, string>>> versions) =>
        (Type, _versions) = (type, versions);

    public ResourceType Type { get; }

    /// <summary>Name and version of each resource in force, in order of names.</summary>
    public IEnumerable<KeyValuePair<string, string>> Versions => _versions();

    public long Accepted { get; init; }

    public long Refused { get; init; }

    /// <summary>Why the last refused response of the type was refused; null when none was, or a later one was accepted.</summary>
    public string? LastRefusal { get; init; }
}
