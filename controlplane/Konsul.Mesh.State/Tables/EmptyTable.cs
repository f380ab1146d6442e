namespace Konsul.Mesh.State.Tables;

/// <summary>A table that is read but has no commands, so that trimming can remove them.</summary>
internal sealed class EmptyTable<T>(T empty) : Table<T>(empty, null);
