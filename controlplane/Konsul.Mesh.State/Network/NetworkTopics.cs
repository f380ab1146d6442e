using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.State.Network;

public static class NetworkTopics
{
    extension(Topic)
    {
        /// <summary>Any user event.</summary>
        public static Topic UserEvents => new("UserEvents", "");

        /// <summary>Any coordinate.</summary>
        public static Topic Coordinates => new("Coordinates", "");
    }
}
