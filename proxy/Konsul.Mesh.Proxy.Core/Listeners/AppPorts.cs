using Konsul.Mesh.Model.Identity;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>The ports of a pod by the SNI that peers send. Each is the inbound listener with that port and protocol.</summary>
internal sealed class AppPorts
{
    private readonly Dictionary<string, InboundListener> _bySni = new(StringComparer.OrdinalIgnoreCase);

    public AppPorts(InboundListener inbound)
    {
        foreach (var port in inbound.Ports)
        {
            _bySni.TryAdd(port.Sni, inbound with { LocalPort = port.LocalPort, Protocol = port.Protocol });
        }

        // Connect-native clients may send no SNI.
        if (inbound.LocalPort > 0)
        {
            _bySni[""] = inbound;
        }
    }

    public IEnumerable<InboundListener> All => _bySni.Values;

    /// <param name="sni">A service's name, or that of one of its subsets, after the label that a mesh gateway has used.</param>
    public InboundListener? Find(string sni) => FindService(ServiceSni.SplitInstance(sni).Service);

    private InboundListener? FindService(string sni) =>
        _bySni.GetValueOrDefault(sni)
        ?? (sni.IndexOf('.', StringComparison.Ordinal) is > 0 and var dot && dot < sni.Length - 1
            ? _bySni.GetValueOrDefault(sni[(dot + 1)..])
            : null);
}
