using Konsul.Mesh.Proxy.Core.ClientState;

namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>The memory that all rate limits of a proxy share.</summary>
internal sealed class LimitRoom(StateRoom room)
{
    public SharedAllowance Keys { get; } = new(room.LimitKeys);

    /// <summary>The keys that keep their object between requests, because they were used recently.</summary>
    public SharedAllowance Busy { get; } = new(room.LimitObjects);

    /// <summary>Further keys that keep it, because they were refused recently.</summary>
    public SharedAllowance Refused { get; } = new(room.LimitObjects);
}
