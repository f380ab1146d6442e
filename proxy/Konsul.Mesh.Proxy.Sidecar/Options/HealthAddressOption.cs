using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Hosting.Options;

namespace Konsul.Mesh.Proxy.Sidecar.Options;

/// <summary>Where the health port listens.</summary>
/// <param name="FallbackPorts">To try in turn if that port is in use.</param>
internal sealed record HealthAddressOption(HostPort Address, IReadOnlyList<int> FallbackPorts)
{
    private const string Name = "health-addr";
    private const string Automatic = "auto";

    /// <summary>The range follows that of the mTLS ports, so that one firewall rule can cover both.</summary>
    private const int FirstPort = 21256;
    private const int PortCount = 256;

    public static OptionSpec Option { get; } = OptionSpec.Text(
        Name,
        $"Address that serves only probes and metrics; 0.0.0.0 includes IPv6, and {Automatic} takes a free port "
            + $"from {FirstPort} to {FirstPort + PortCount - 1} on all addresses") with
    {
        Placeholder = "HOST:PORT",
        Check = text => text == Automatic || (HostPort.TryParse(text, out var address) && address.IsListenable)
            ? null
            : $"must be {Automatic}, or HOST:PORT with an IP address or a local host name, not \"{text}\"",
    };

    /// <returns>Null if the option is not set.</returns>
    public static HealthAddressOption? Read(OptionValues values)
    {
        if (values.TextOrNull(Name) != Automatic)
            return values.HostPortOrNull(Name) is { } address ? new HealthAddressOption(address, []) : null;

        // The search starts at a port that depends on the service, so the order in which a host's proxies start rarely changes their ports.
        var service = values.TextOrNull("service") ?? values.TextOrNull("sidecar-for") ?? "";
        var start = SHA256.HashData(Encoding.UTF8.GetBytes(service))[0];
        int[] ports = [.. Enumerable.Range(start, PortCount).Select(offset => FirstPort + (offset % PortCount))];
        return new HealthAddressOption(new HostPort("0.0.0.0", ports[0]), ports[1..]);
    }
}
