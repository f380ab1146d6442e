using System.Text.Json.Serialization;
using Konsul.Mesh.Server.Replication;
using Konsul.Mesh.State.Kv;

namespace Konsul.Mesh.Server.Features.Federation;

/// <summary>The records that federation stores, and its messages. Property names are part of the stored and wire formats.</summary>
[JsonSerializable(typeof(PrimaryClaim))]
[JsonSerializable(typeof(StoredDatacenter))]
[JsonSerializable(typeof(ReplicationProgress))]
[JsonSerializable(typeof(ReplicationConfig))]
[JsonSerializable(typeof(DatacenterStatus))]
[JsonSerializable(typeof(KeyChanges))]
[JsonSerializable(typeof(string[]))]
[JsonSourceGenerationOptions(RespectNullableAnnotations = true)]
internal sealed partial class FederationJson : JsonSerializerContext
{
    public static RecordStore<PrimaryClaim> Primary => field ??= new("primary", Default.PrimaryClaim);

    public static RecordStore<StoredDatacenter> Datacenters => field ??= new(RunningRecords.Datacenters, Default.StoredDatacenter);

    public static RecordStore<ReplicationProgress> Progress => field ??= new("replication/progress", Default.ReplicationProgress);

    public static RecordStore<ReplicationConfig> Config => field ??= new("replication/config", Default.ReplicationConfig);
}
