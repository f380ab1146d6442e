using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.State.Peerings;

namespace Konsul.Mesh.Server.Features.Peerings;

/// <summary>The body of /v1/peering/token and /v1/peering/establish.</summary>
internal abstract class PeeringRequest
{
    public static JsonTypeInfo<GenerateBody> Generate => PeeringRequestJson.Default.GenerateBody;

    public static JsonTypeInfo<EstablishBody> Establish => PeeringRequestJson.Default.EstablishBody;

    public string PeerName { get; init; } = "";

    /// <summary>Null keeps that of an existing peering.</summary>
    public ImmutableSortedDictionary<string, string>? Meta { get; init; }

    [JsonConverter(typeof(DefaultPartition))]
    public string Partition { get; init; } = "";

    [JsonIgnore]
    public ImmutableArray<string> Addresses { get; private init; } = [];

    /// <summary>The peering to write, with this request's metadata.</summary>
    /// <exception cref="ApiException">400: the request is invalid, or the peering has the other role.</exception>
    public Peering ApplyTo(Peering? stored, bool isDialer)
    {
        // ?peer=default means this mesh, and the other two are routes.
        if ((PeerName is "default" or "token" or "establish" ? "is reserved" : PeeredName.CheckPeer(PeerName)) is { } reason)
            throw ApiException.BadRequest($"Invalid PeerName: \"{JsonValues.Shown(PeerName)}\" {reason}");
        if (Addresses.FirstOrDefault(address => MeshMapping.Canonical(address) is null) is { } bad)
            throw ApiException.BadRequest($"Invalid ServerExternalAddresses: \"{JsonValues.Shown(bad)}\" is not HOST:PORT");
        if (stored is not null && stored.IsDialer != isDialer)
        {
            throw ApiException.BadRequest(
                $"The tokens of peering \"{PeerName}\" are generated on {(isDialer ? "this" : "the other")} side; delete it first");
        }

        stored ??= new Peering { Name = PeerName, Id = $"{Guid.NewGuid()}", Salt = $"{Guid.NewGuid():N}" };
        ServiceTranslator.CheckMeta("Invalid Peering Meta", Meta ?? stored.Meta);
        return stored with { Meta = Meta ?? stored.Meta };
    }

    internal sealed class GenerateBody : PeeringRequest
    {
        public ImmutableArray<string> ServerExternalAddresses { get => Addresses; init => Addresses = value; }
    }

    internal sealed class EstablishBody : PeeringRequest
    {
        [JsonPropertyName("PeeringToken")]
        public string Token { get; init; } = "";
    }

    internal sealed class DefaultPartition() : TextConverter<string>((name, path) =>
        name is "" or "default" ? name : throw new DecodeException($"field \"{path}\": only \"default\" is supported"));
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(PeeringRequest.GenerateBody))]
[JsonSerializable(typeof(PeeringRequest.EstablishBody))]
internal sealed partial class PeeringRequestJson : JsonSerializerContext;
