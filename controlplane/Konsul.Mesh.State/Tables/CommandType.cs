using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State.Tables;

/// <param name="Kind">Identifies the command in the log. Never change or reuse a value.</param>
/// <param name="Name">The metric label.</param>
/// <param name="Matches">Chooses among several kinds of one type; null matches all.</param>
internal sealed record CommandType(
    byte Kind, string Name, Type Type, JsonSerializerContext Context, Func<StateDraft, Command, ApplyResult> Apply,
    Func<Command, bool>? Matches)
{
    /// <summary>Resolved on first use, which keeps unused metadata out of startup.</summary>
    public JsonTypeInfo Json => field ??= Context.GetTypeInfo(Type)!;
}
