namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Inbound HTTP settings.</summary>
public sealed record MeshHttpIncoming
{
    /// <summary>Says how a request is normalized before it is routed, authorized and forwarded.</summary>
    public RequestNormalization? RequestNormalization { get; init; }
}
