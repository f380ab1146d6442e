using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.State.Authority;

public static class CaTopics
{
    extension(Topic)
    {
        public static Topic CaRoots => new("CaRoots", "");
    }
}
