using Konsul.Mesh.Model;

namespace Konsul.Mesh.Discovery.Directories;

/// <param name="MayEnterScope">False if only directories that have the service can be affected.</param>
internal readonly record struct DirectoryChange(string Service, bool MayEnterScope)
{
    public string Namespace { get; } = QualifiedName.NamespaceOf(Service);
}
