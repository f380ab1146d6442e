using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.State.ConfigEntries;

/// <summary>An entry before and after a command. Null stands for no entry, on at most one side.</summary>
internal readonly record struct EntryChange(ConfigEntry? Before, ConfigEntry? After)
{
    public (string Kind, string Name) Key => After is null ? (Before!.Kind, Before.Name) : (After.Kind, After.Name);
}
