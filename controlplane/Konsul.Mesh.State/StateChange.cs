using Konsul.Mesh.State.Collections;
using Konsul.Mesh.State.Deadlines;
using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.State;

/// <summary>The effect of a command or restore. Topics never include <see cref="TopicKind.KvPrefix"/>; compare the keys instead.</summary>
/// <param name="Before">The view that was current before.</param>
/// <param name="After">The view that is published now.</param>
/// <param name="Topics">The topics touched, each once; empty after a restore.</param>
/// <param name="Restored">Everything may have changed.</param>
public sealed record StateChange(StateView Before, StateView After, IReadOnlyCollection<Topic> Topics, bool Restored)
{
    /// <summary>Visits removed and added deadlines. A renewal is reported as both.</summary>
    public void VisitDeadlines(Action<Deadline> over, Action<Deadline> begun) => MapDifference.Visit(
        Before.Tables.Get<DeadlineTable>().Rows, After.Tables.Get<DeadlineTable>().Rows, (over, begun),
        static (s, _, d) => s.over(d), static (s, _, d) => s.begun(d));
}
