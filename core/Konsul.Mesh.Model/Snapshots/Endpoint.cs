using System.Globalization;

namespace Konsul.Mesh.Model.Snapshots;

/// <summary>One instance of a cluster: the inbound listener of its sidecar.</summary>
/// <param name="Id">Unique in its cluster and stable over changes of address: <c>node/service-id</c> of the instance.</param>
public sealed record Endpoint(string Id, string Address, int Port, int Weight)
{
    /// <summary>Empty if unspecified.</summary>
    public string Region { get; init; } = "";

    /// <summary>Within the region; empty if unspecified.</summary>
    public string Zone { get; init; } = "";

    /// <summary>The app's port, if captured connections may dial this instance directly; otherwise 0.</summary>
    public int DirectPort { get; init; }

    /// <summary>The other address of a dual-stack pod, which captured connections may name too; empty if there is none.</summary>
    public string SecondaryAddress { get; init; } = "";

    /// <summary>Null unless it is a pod in this datacenter.</summary>
    public PodEndpoint? Pod { get; init; }

    /// <summary>Not ready: it takes the connections that name its address, but no load-balanced traffic.</summary>
    public bool IsDirectOnly { get; init; }

    /// <summary>Direct-only because its version has not been released, but otherwise ready. It is a last resort.</summary>
    public bool IsHeld { get; init; }

    /// <summary>While it is held and its version is on trial: the most that such endpoints get of the calls, in percent.</summary>
    public int TrialPercent { get; init; }

    /// <summary>The servers have lost contact with it, so its health is unknown. It is a last resort, even if direct-only.</summary>
    public bool IsSilent { get; init; }

    /// <summary>
    /// The service in its certificate, within the cluster's namespace; empty for the cluster's own. Behind mesh gateways, those of all
    /// the cluster's instances, separated by commas, because a gateway may pick any of them.
    /// </summary>
    public string Identities { get; init; } = "";

    /// <summary>The mesh gateways to dial instead of its address, as HOST:PORT separated by spaces; empty to dial it directly.</summary>
    public string Gateways { get; init; } = "";

    /// <summary>If <see cref="Gateways"/> are local, the gateways to which they relay, in the same form. Otherwise empty.</summary>
    public string FarGateways { get; init; } = "";

    /// <summary>An instance without a sidecar: the address and port are the app's.</summary>
    public bool IsPlaintext { get; init; }

    /// <summary>The app accepts mTLS itself, so no proxy reports the calls that it receives.</summary>
    public bool IsNative { get; init; }

    /// <summary>The proxy runs inside the app, and so falls silent while the app is paused or out of threads.</summary>
    public bool IsInProcess { get; init; }

    /// <summary>Whether it is a pod whose port is reached without the sidecar.</summary>
    public bool IsExcluded() => Pod?.Excludes(DirectPort) == true;

    /// <summary>Whether internalTrafficPolicy Local keeps a caller on this <see cref="Place.Node"/> away from it.</summary>
    public bool IsForOtherNode(string node) => node.Length > 0 && Pod is { OnlyForNode: { Length: > 0 } only } && only != node;

    /// <summary>HOST:PORT, with brackets around an IPv6 address.</summary>
    public string Authority() => Address.Contains(':') ? $"[{Address}]:{Port}" : $"{Address}:{Port}";

    /// <summary>The reverse of <see cref="Authority"/>, whose result it must be given.</summary>
    public static (string Address, int Port) Split(string authority)
    {
        var colon = authority.LastIndexOf(':');
        return (authority[..colon].Trim('[', ']'), int.Parse(authority.AsSpan(colon + 1), CultureInfo.InvariantCulture));
    }
}
