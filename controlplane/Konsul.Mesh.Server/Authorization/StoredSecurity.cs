using System.Text.Json.Serialization;
using Konsul.Mesh.Server.Replication;

namespace Konsul.Mesh.Server.Authorization;

/// <summary>A cluster's security settings, and the options with which each of its servers last started.</summary>
/// <param name="Servers">By node name.</param>
internal sealed record StoredSecurity(SecuritySettings Settings, SortedDictionary<string, SecurityOptions> Servers)
{
    /// <summary>Empty in data from 0.5.0 or earlier, and in a new cluster until its first server has registered.</summary>
    public static RecordStore<StoredSecurity> Store { get; } = new("security", SecurityJson.Default.StoredSecurity);
}

[JsonSourceGenerationOptions(UseStringEnumConverter = true)]
[JsonSerializable(typeof(StoredSecurity))]
[JsonSerializable(typeof(string))]
internal sealed partial class SecurityJson : JsonSerializerContext;
