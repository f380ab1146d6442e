using Konsul.Mesh.Proxy.Core.ClientState;

namespace Konsul.Mesh.Proxy.Core.Jwt;

/// <summary>The memory that the key sets of all JWT providers share, while they are loaded and afterwards.</summary>
internal sealed class JwksRoom(StateRoom room)
{
    public StateRoom Bounds => room;

    /// <summary>Held from before a download's timeout starts until its body has arrived.</summary>
    public SemaphoreSlim Downloads { get; } = new(room.JwksDownloads);

    /// <summary>In bytes.</summary>
    public SharedAllowance Keys { get; } = new(room.SigningKeyBytes);
}
