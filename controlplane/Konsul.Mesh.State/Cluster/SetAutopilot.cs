using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Cluster;

public sealed record SetAutopilot : Command
{
    public required AutopilotConfig Config { get; init; }

    /// <summary>Write only if the configuration's ModifyIndex is this; null writes in any case.</summary>
    public ulong? Cas { get; init; }

    public override WritePriority Priority() => WritePriority.Essential;
}
