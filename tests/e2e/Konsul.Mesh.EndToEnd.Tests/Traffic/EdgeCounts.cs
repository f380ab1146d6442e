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
}
