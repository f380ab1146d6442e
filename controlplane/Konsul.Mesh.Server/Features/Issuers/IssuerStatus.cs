using System.Text.Json.Serialization;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.Replication;

namespace Konsul.Mesh.Server.Features.Issuers;

/// <summary>
/// The replicated record that the datacenter follows an issuer. While it exists, not even a leader that lacks the issuer's options
/// replaces the intermediate with a generated root. Property names are part of the stored format.
/// </summary>
/// <param name="Problem">Why the leader's last check failed; empty if it succeeded.</param>
internal sealed record IssuerStatus(IssuerKind Kind, string Description, string Problem)
{
    public static RecordStore<IssuerStatus> Store { get; } = new("ca/issuer", IssuersJson.Default.IssuerStatus);
}

[JsonSourceGenerationOptions(RespectNullableAnnotations = true, UseStringEnumConverter = true)]
[JsonSerializable(typeof(IssuerStatus))]
[JsonSerializable(typeof(VaultSettings))]
[JsonSerializable(typeof(byte[]))]
internal sealed partial class IssuersJson : JsonSerializerContext;
