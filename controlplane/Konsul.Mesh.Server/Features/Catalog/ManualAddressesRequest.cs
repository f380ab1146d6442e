using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.State.Catalog;

namespace Konsul.Mesh.Server.Features.Catalog;

/// <summary>The body of <c>/v1/internal/service-virtual-ip</c>.</summary>
internal sealed class ManualAddressesRequest : IHasFieldRules
{
    /// <summary>For one service, without a port.</summary>
    private const int MaxAddresses = 8;

    public static JsonTypeInfo<ManualAddressesRequest> Shape => ManualAddressesJson.Default.ManualAddressesRequest;

    public string Service { get; init; } = "";

    public string ServiceName { init => Service = value; }

    public string Namespace { get; init; } = "";

    public string Cluster { get; init; } = "";

    [JsonPropertyName("ManualVIPs")]
    public ImmutableArray<string> Addresses { get; init; } = [];

    FieldRules IHasFieldRules.FieldRules => new() { Ignored = ["Datacenter", "Partition", "WriteRequest"] };

    /// <exception cref="DecodeException">No service, too many addresses, or an invalid address.</exception>
    public AssignManualAddresses ToCommand(ApiContext context)
    {
        if (Service.Length == 0)
            throw new DecodeException("field \"Service\" must be set");
        if (ClusterNames.Check(Cluster) is { } invalid)
            throw new DecodeException($"field \"Cluster\" {invalid}");
        var withPort = Addresses.Count(address => address.Contains(':'));
        if (withPort > KubernetesCatalog.MaxAddresses)
            throw new DecodeException($"cannot associate more than {KubernetesCatalog.MaxAddresses} IP:PORT pairs with the same service");
        if (Addresses.Length - withPort > MaxAddresses)
            throw new DecodeException($"cannot associate more than {MaxAddresses} manual virtual IPs with the same service");
        var command = new AssignManualAddresses
        {
            Service = QualifiedName.Resolve(context.NamespaceOr(Namespace), Service),
            Cluster = Cluster.Length == 0 ? null : Cluster,
            Addresses = [.. Addresses.Select(Address).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)],
        };
        return command.IsForKubernetes() && QualifiedName.Check(command.Service) is { } reason
            ? throw new DecodeException($"the service name {reason}")
            : command;
    }

    private static string Address(string text) => IPEndPoint.TryParse(text, out var parsed) switch
    {
        true when parsed!.AddressFamily == AddressFamily.InterNetworkV6 && parsed.Port > 0 => parsed.ToString(),
        true when parsed!.AddressFamily == AddressFamily.InterNetwork
            && text == (parsed.Port > 0 ? $"{parsed}" : $"{parsed.Address}") => text,
        _ => throw new DecodeException($"\"{JsonValues.Shown(text)}\" is not a valid IPv4 address, IPv4:PORT or [IPv6]:PORT"),
    };
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(ManualAddressesRequest))]
internal sealed partial class ManualAddressesJson : JsonSerializerContext;
