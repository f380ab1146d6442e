using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Server.Errors;
using Konsul.Mesh.Server.Json;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.Catalog;

/// <summary>What <c>/v1/internal/service-virtual-ip</c> takes.</summary>
internal sealed class ManualAddressesRequest
{
    /// <summary>For one service.</summary>
    private const int MostAddresses = 8;

    private string _service = "";
    private ImmutableArray<string> _addresses = [];

    public static JsonShape<ManualAddressesRequest> Shape { get; } = new JsonShape<ManualAddressesRequest>(() => new ManualAddressesRequest())
        .Add("Service", static (ref r, d, p) => d._service = JsonValues.String(ref r, p))
        .Add("ManualVIPs", static (ref r, d, p) => d._addresses = JsonValues.Strings(ref r, p))
        .Ignore("Datacenter", "Namespace", "Partition", "WriteRequest");

    /// <exception cref="DecodeException">No service, too many addresses, or one that is none.</exception>
    public AssignManualAddresses ToCommand()
    {
        if (_service.Length == 0)
            throw new DecodeException("field \"Service\" must be set");
        if (_addresses.Length > MostAddresses)
            throw new DecodeException($"cannot associate more than {MostAddresses} manual virtual IPs with the same service");
        return new AssignManualAddresses { Service = _service, Addresses = [.. _addresses.Select(Address).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)] };
    }

    private static string Address(string text) =>
        IPAddress.TryParse(text, out var address) && address.AddressFamily == AddressFamily.InterNetwork && address.ToString() == text
            ? text
            : throw new DecodeException($"\"{JsonValues.Shown(text)}\" is not a valid IPv4 address");
}
