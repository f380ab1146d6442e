using Konsul.Mesh.Model.Queries;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>Writes a query by ID. Rejected if another query has its name.</summary>
public sealed record SetPreparedQuery : Command
{
    public required PreparedQuery Query { get; init; }

    /// <summary>Fails as not found when there is none of that id.</summary>
    public bool UpdateOnly { get; init; }
}
