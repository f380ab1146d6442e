using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.State.Cluster;

namespace Konsul.Mesh.Server.Features.Autopilot;

internal sealed class AutopilotRequest : IHasFieldRules
{
    public static JsonTypeInfo<AutopilotRequest> Shape => AutopilotJson.Default.AutopilotRequest;

    [JsonIgnore]
    public AutopilotConfig Config { get; private init; } = new();

    public bool CleanupDeadServers { init => Config = Config with { CleanupDeadServers = value }; }

    public TimeSpan LastContactThreshold { init => Config = Config with { LastContactThreshold = value }; }

    public ulong MaxTrailingLogs { init => Config = Config with { MaxTrailingLogs = value }; }

    [JsonConverter(typeof(CountConverter))]
    public int MinQuorum { init => Config = Config with { MinQuorum = (uint)value }; }

    public TimeSpan ServerStabilizationTime { init => Config = Config with { ServerStabilizationTime = value }; }

    FieldRules IHasFieldRules.FieldRules => new()
    {
        Ignored = ["RedundancyZoneTag", "DisableUpgradeMigration", "UpgradeVersionTag", "CreateIndex", "ModifyIndex"],
    };
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(AutopilotRequest))]
internal sealed partial class AutopilotJson : JsonSerializerContext;
