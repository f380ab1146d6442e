using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.State.Deadlines;

public static class DeadlineTopics
{
    extension(Topic)
    {
        /// <summary>A deadline was added, renewed or removed.</summary>
        public static Topic Deadlines => new("Deadlines", "");
    }
}
