using System.Globalization;

namespace Konsul.Mesh.EndToEnd.Tests.Traffic;

/// <summary>The totals of one edge, as its client counted them or as a server reports them.</summary>
public sealed record EdgeCounts(string Source, string Destination, int Requests, int Connections, int Errors, int Denied)
{
    /// <param name="field">Returns a JSON member or a table cell by name.</param>
    public static EdgeCounts Read(Func<string, string> field)
    {
        int Count(string name) => int.Parse(field(name), CultureInfo.InvariantCulture);
        return new(field("Source"), field("Destination"), Count("Requests"), Count("Connections"), Count("Errors"), Count("Denied"));
    }

    /// <summary>
    /// Equality, except for the denials of a TCP edge that also has allowed connections. Only the destination knows of those denials, and
    /// the source's sidecar may dial twice for one connection.
    /// </summary>
    public bool Matches(EdgeCounts reported) =>
        this == (Denied > 0 && Denied < Connections && reported.Denied > Denied ? reported with { Denied = Denied } : reported);
}
