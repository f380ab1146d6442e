namespace Konsul.Mesh.Raft;

/// <summary>Uniquely identifies an entry: a term has one leader, which writes each index once.</summary>
public readonly record struct EntryId(ulong Term, ulong Index)
{
    public static EntryId Of(in Entry entry) => new(entry.Term, entry.Index);

    /// <summary>Whether a log that ends here is less up to date than one that ends there: the term decides, and then the length.</summary>
    public bool IsBefore(EntryId other) => Term < other.Term || (Term == other.Term && Index < other.Index);
}
