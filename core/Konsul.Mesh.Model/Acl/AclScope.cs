namespace Konsul.Mesh.Model.Acl;

/// <summary>The <c>namespace</c> or <c>namespace_prefix</c> block that a rule is in.</summary>
public readonly record struct AclScope(string Namespace, bool IsPrefix)
{
    public bool Matches(string ns) => IsPrefix ? ns.StartsWith(Namespace, StringComparison.Ordinal) : ns == Namespace;
}
