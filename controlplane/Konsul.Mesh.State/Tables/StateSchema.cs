using System.Collections.Immutable;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Snapshots;

namespace Konsul.Mesh.State.Tables;

/// <summary>The registered descriptors, indexed for lookup. A process has one schema; a repeated ID or kind fails its creation.</summary>
internal sealed class StateSchema
{
    private readonly Dictionary<Type, CommandType[]> _byType;

    public StateSchema(params ImmutableArray<Descriptor> descriptors)
    {
        Descriptors = descriptors;
        Empty = new TableSet(this, [.. descriptors.Select((d, slot) => d.Attach(slot))]);
        Sections = [.. descriptors.SelectMany(d => d.Sections).OrderBy(s => s.Position)];
        SectionNames = Sections.ToDictionary(s => (int)s.Id, s => s.Name);
        Commands = descriptors.SelectMany(d => d.Commands).ToDictionary(c => (int)c.Kind);
        _byType = Commands.Values.GroupBy(c => c.Type).ToDictionary(g => g.Key, g => g.OrderBy(c => c.Matches is null).ToArray());
    }

    public ImmutableArray<Descriptor> Descriptors { get; }

    public TableSet Empty { get; }

    public ImmutableArray<Section> Sections { get; }

    public IReadOnlyDictionary<int, string> SectionNames { get; }

    public IReadOnlyDictionary<int, CommandType> Commands { get; }

    public CommandType TypeOf(Command command)
    {
        foreach (var type in _byType.GetValueOrDefault(command.GetType(), []))
        {
            if (type.Matches?.Invoke(command) != false)
            {
                return type;
            }
        }

        throw new UnknownCommandException($"There is no encoding for {command.GetType().Name}.");
    }

    /// <summary>Sets the row digest and the usage of <paramref name="after"/>, from those of <paramref name="before"/>.</summary>
    public void Summarize(TableSet before, TableSet after, RowSum sum)
    {
        SumChanges(before, after, sum);
        after.RowDigest = sum.Digest;
        after.Usage = before.Usage.With(sum.Changes);
    }

    public void SumChanges(TableSet before, TableSet after, RowSum sum)
    {
        sum.Restart(before.RowDigest);
        for (var slot = 0; slot < Descriptors.Length; slot++)
        {
            if (before.Slots[slot] != after.Slots[slot])
            {
                Descriptors[slot].DigestRows(before, after, sum);
            }
        }
    }

    /// <summary>Rows are written in the order of their keys, so equal content gives equal bytes.</summary>
    public void WriteSnapshot(TableSet tables, Stream destination)
    {
        var writer = new SnapshotWriter(destination, SectionNames.Keys.Max());
        writer.WriteHeader(tables.Index);
        foreach (var section in Sections)
        {
            section.Write(tables, writer);
        }

        writer.WriteEnd();
    }
}
