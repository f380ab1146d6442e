namespace Konsul.Mesh.Kubernetes.Runtime;

/// <summary>A Kubernetes resource type. The core group is "".</summary>
internal sealed record ResourceType(string Group, string Version, string Plural)
{
    public override string ToString() => Group.Length == 0 ? Plural : $"{Plural}.{Group}";
}
