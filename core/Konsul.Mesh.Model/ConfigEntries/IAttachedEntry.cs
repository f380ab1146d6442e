using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>An entry that konsul-controller generates from Gateway API resources. A parent has any number of them.</summary>
public interface IAttachedEntry
{
    ParentReference? Parent { get; }
}
