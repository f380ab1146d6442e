using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Snapshots;

namespace Konsul.Mesh.State.Tables;

/// <summary>A folder's registration with the state machine. Derive from <see cref="Table{T}"/> to store data as well.</summary>
/// <param name="json">Lists the folder's commands and JSON rows, if it has any.</param>
internal abstract class Descriptor(JsonSerializerContext? json = null)
{
    public List<CommandType> Commands { get; } = [];

    public List<Section> Sections { get; } = [];

    /// <summary>Assigns the table its place in every <see cref="TableSet"/>, and returns its empty value.</summary>
    public virtual object? Attach(int slot) => null;

    /// <summary>Subtracts the rows that were removed, and adds the new ones.</summary>
    public virtual void DigestRows(TableSet before, TableSet after, RowSum sum)
    {
    }

    /// <summary>Adds the values that are not rows. A new table must add nothing while it is empty, or older servers disagree.</summary>
    public virtual void DigestValues(TableSet tables, RowEncoder digest)
    {
    }

    protected JsonTypeInfo<TValue> JsonOf<TValue>() => (JsonTypeInfo<TValue>)json!.GetTypeInfo(typeof(TValue))!;

    protected void Command<TCommand>(
        byte kind, string name, Func<StateDraft, TCommand, ApplyResult> apply, Func<Command, bool>? when = null)
        where TCommand : Command => Commands.Add(new(kind, name, typeof(TCommand), json!, (draft, c) => apply(draft, (TCommand)c), when));
}
