using Konsul.Mesh.State.Events;

namespace Konsul.Mesh.State.ConfigEntries;

public static class QueryTopics
{
    extension(Topic)
    {
        /// <summary>Any prepared query.</summary>
        public static Topic PreparedQueries => new("PreparedQueries", "");

        public static Topic PreparedQuery(string id) => new("PreparedQuery", id);
    }
}
