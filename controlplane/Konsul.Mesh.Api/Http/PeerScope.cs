namespace Konsul.Mesh.Api.Http;

/// <summary>Which of a peer's imports a route reads.</summary>
public enum PeerScope
{
    None,

    /// <summary>The service that the path names.</summary>
    Service,
    All,
}
