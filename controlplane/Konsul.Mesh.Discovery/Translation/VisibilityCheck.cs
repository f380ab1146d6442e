using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Discovery.Translation;

/// <summary>One fact about a caller that a translation depends on.</summary>
/// <param name="Name">A namespace, service or identity.</param>
internal readonly record struct VisibilityCheck(VisibilityCheck.Kinds Kind, string Name, ServiceInstance? Instance = null)
{
    internal enum Kinds
    {
        InNamespace,
        ReadsNamespace,
        ReadsService,
        ReadsInstance,
        MayCall,
    }
}
