using System.Collections.Immutable;
using System.Net;

namespace Konsul.Mesh.Model.Egress;

/// <summary>The compiled addresses of a Destination: host names, <c>*.domain</c> wildcards, IP addresses and CIDR ranges.</summary>
public sealed record DestinationModel
{
    private readonly HashSet<string> _exact;
    private readonly string[] _suffixes;
    private readonly IPNetwork[] _networks;

    /// <param name="addresses">An invalid one matches nothing.</param>
    public DestinationModel(ImmutableArray<string> addresses, int port)
    {
        (Addresses, Port) = (addresses, port);
        _exact = [.. addresses.Select(ExternalHost.Normalize).OfType<string>()];
        _suffixes = [.. addresses.Select(SuffixOf).OfType<string>()];
        _networks = [.. addresses.Where(a => IPNetwork.TryParse(a, out _)).Select(IPNetwork.Parse)];
        HostNames = [.. _exact.Where(host => !ExternalHost.IsAddress(host))];
    }

    public ImmutableArray<string> Addresses { get; }

    public int Port { get; }

    /// <summary>The exact names.</summary>
    public ImmutableArray<string> HostNames { get; }

    public bool HasNames => HostNames.Length + _suffixes.Length > 0;

    /// <summary>The target of a call that names none, such as one to an upstream's port. Null if there is a choice.</summary>
    public string? OnlyHost => Addresses.Length == 1 ? _exact.FirstOrDefault() : null;

    public static bool IsPattern(string address) => SuffixOf(address) is not null || IPNetwork.TryParse(address, out _);

    /// <param name="host">From <see cref="ExternalHost.Normalize"/>.</param>
    public bool Contains(string? host) => Specificity(host) > 0;

    /// <summary>Higher for a narrower match; 0 for none.</summary>
    public int Specificity(string? host) =>
        host is null ? 0
        : _exact.Contains(host) ? int.MaxValue
        : IPAddress.TryParse(host, out var ip) ? _networks.Max(n => n.Contains(ip) ? n.PrefixLength + 1 : (int?)null) ?? 0
        : _suffixes.Max(s => host.EndsWith(s, StringComparison.Ordinal) ? s.Length : (int?)null) ?? 0;

    /// <summary>Whether it may contain the address of this name, or the name of this address.</summary>
    public bool MayMatchByDns(string host) =>
        ExternalHost.IsAddress(host) ? !HostNames.IsEmpty : _networks.Length > 0 || _exact.Count > HostNames.Length;

    public bool Equals(DestinationModel? other) => Port == other?.Port && Addresses.SequenceEqual(other.Addresses);

    public override int GetHashCode() => HashCode.Combine(Port, Addresses.Length);

    private static string? SuffixOf(string address) =>
        address is ['*', '.', .. var rest] && ExternalHost.Normalize(rest) is { } domain && !ExternalHost.IsAddress(domain)
            ? $".{domain}"
            : null;
}
