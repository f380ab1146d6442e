using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Konsul.Mesh.Model.Platforms;

namespace Konsul.Mesh.Injection;

/// <summary>Generates the nftables rules that redirect traffic to a sidecar.</summary>
/// <param name="ProxyUser">The proxy's UID, whose connections are not redirected.</param>
/// <param name="InboundPort">The proxy's mTLS port.</param>
/// <param name="OutboundPort">The proxy's port for the app's outbound connections.</param>
public sealed record RedirectRules(uint ProxyUser, int InboundPort, int OutboundPort)
{
    public const string Table = "inet konsul_redirect";

    /// <summary>Inbound ports that bypass the proxy.</summary>
    public IReadOnlyList<int> OpenInboundPorts { get; init; } = [];

    public IReadOnlyList<int> OpenOutboundPorts { get; init; } = [];

    /// <summary>Outbound addresses or networks that bypass the proxy.</summary>
    public IReadOnlyList<IPNetwork> OpenNetworks { get; init; } = [];

    public IReadOnlyList<uint> OpenUsers { get; init; } = [];

    /// <summary>Whether to add the rule by which the proxy verifies that the others are in force; see <see cref="CaptureCheck"/>.</summary>
    public bool IsVerifiable { get; init; }

    /// <summary>Idempotent: the first line creates the table, so that the delete cannot fail.</summary>
    public static string Removal { get; } = $"table {Table}\ndelete table {Table}\n";

    /// <summary>Reads an IP address or a CIDR block; null if it is neither. An IPv6 zone is dropped, because nftables has none.</summary>
    public static IPNetwork? ParseNetwork(string text)
    {
        if (IPNetwork.TryParse(text, out var network))
            return new IPNetwork(WithoutZone(network.BaseAddress), network.PrefixLength);
        return IPAddress.TryParse(text, out var address) ? new IPNetwork(WithoutZone(address), BitsOf(address)) : null;

        static IPAddress WithoutZone(IPAddress address) => new(address.GetAddressBytes());
    }

    /// <summary>A script that atomically replaces any earlier rules.</summary>
    public override string ToString()
    {
        var four = Networks(AddressFamily.InterNetwork);
        var six = Networks(AddressFamily.InterNetworkV6);
        var check = IsVerifiable ? $"    ip daddr {CaptureCheck.Address} meta skuid {List([ProxyUser])} meta l4proto tcp redirect\n" : "";
        return $$"""
            {{Removal}}table {{Table}} {
              chain outgoing {
                type nat hook output priority -100; policy accept;
            {{check}}    meta skuid { {{List(OpenUsers.Prepend(ProxyUser))}} } return
                ip daddr { {{List(four.Prepend("127.0.0.0/8"))}} } return
                ip6 daddr { {{List(six.Prepend("::1"))}} } return
            {{Open(OpenOutboundPorts)}}    meta l4proto tcp redirect to :{{Text(OutboundPort)}}
              }
              chain incoming {
                type nat hook prerouting priority -100; policy accept;
                iifname "lo" return
            {{Open(OpenInboundPorts)}}    meta l4proto tcp redirect to :{{Text(InboundPort)}}
              }
            }

            """;
    }

    private static int BitsOf(IPAddress address) => 8 * address.GetAddressBytes().Length;

    private static string Open(IReadOnlyList<int> ports) => ports.Count == 0 ? "" : $"    tcp dport {{ {List(ports)} }} return\n";

    private static string List<T>(IEnumerable<T> items) =>
        string.Join(", ", items.Distinct().Select(i => Convert.ToString(i, CultureInfo.InvariantCulture)));

    private static string Text(int port) => port.ToString(CultureInfo.InvariantCulture);

    private IEnumerable<string> Networks(AddressFamily family) =>
        from network in OpenNetworks
        where network.BaseAddress.AddressFamily == family
        let isOneAddress = network.PrefixLength == BitsOf(network.BaseAddress)
        select isOneAddress ? network.BaseAddress.ToString() : network.ToString();
}
