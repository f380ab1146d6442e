using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.State.History;

public static class HistoryTopics
{
    /// <summary>A revision with a name was recorded, for any entry.</summary>
    public static Topic NamedRevision { get; } = new(nameof(NamedRevision), "");
}
