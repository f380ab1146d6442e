using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.State.Sessions;

public static class SessionTopics
{
    extension(Topic)
    {
        /// <summary>The list of sessions, of all namespaces.</summary>
        public static Topic Sessions => new("Sessions", "");

        /// <summary>One session's creation or destruction.</summary>
        /// <param name="key">Its id with its namespace.</param>
        public static Topic Session(string key) => new("Session", key);

        /// <summary>The sessions of a node.</summary>
        public static Topic SessionsOn(string node) => new("SessionsOn", node);
    }
}
