using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>One end's view of an edge; the members are those of <see cref="EdgeReport"/>.</summary>
internal sealed record EdgeKey(bool Inbound, string Source, string Destination, string Datacenter, string Subset, Protocol Protocol)
{
    /// <summary>The proxies and the proxyless instances of one source have separate series, because they count differently.</summary>
    public CountedBy CountedBy { get; init; }

    /// <summary>The same for both ends. A datacenter is empty for this one.</summary>
    public (string Source, string SourceDatacenter, string Destination, string Datacenter) Pair =>
        (Source, Inbound ? Datacenter : "", Destination, Inbound ? "" : Datacenter);

    /// <summary>The heap size of a key with its strings, its dictionary entry and the object that it maps to.</summary>
    public int Bytes => 320 + (2 * (Source.Length + Destination.Length + Datacenter.Length + Subset.Length));

    public static EdgeKey Of(EdgeReport e) => new(e.Inbound, e.Source, e.Destination, e.Datacenter, e.Subset, e.Protocol)
    {
        CountedBy = !e.Inbound && Enum.IsDefined(e.CountedBy) ? e.CountedBy : CountedBy.Proxy,
    };

    public static EdgeKey Of(StoredEdge e) =>
        new(e.Inbound, e.Source, e.Destination, e.Datacenter, e.Subset, e.Protocol) { CountedBy = e.CountedBy };

    public StoredEdge ToStored(string owner) => new()
    {
        Inbound = Inbound,
        Source = Source,
        Destination = Destination,
        Datacenter = Datacenter,
        Subset = Subset,
        Protocol = Protocol,
        CountedBy = CountedBy,
        Owner = owner,
    };
}
