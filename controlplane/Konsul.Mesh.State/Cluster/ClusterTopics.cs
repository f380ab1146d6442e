using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.State.Cluster;

public static class ClusterTopics
{
    extension(Topic)
    {
        /// <summary>The servers of the cluster, or a restore that is on its way.</summary>
        public static Topic Servers => new("Servers", "");
    }
}
