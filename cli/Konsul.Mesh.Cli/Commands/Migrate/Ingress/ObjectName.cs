using Konsul.Mesh.Model;

namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

/// <summary>The name of a Kubernetes object.</summary>
internal sealed record ObjectName(string Namespace, string Name)
{
    /// <param name="text">NAME or NAMESPACE/NAME.</param>
    public static ObjectName Parse(string text, string defaultNamespace) =>
        text.Split('/', 2) is [var ns, var name] ? new(ns, name) : new(defaultNamespace, text);

    public static bool IsValid(string name) => Names.IsHostName(name) && !name.Any(c => char.IsUpper(c) || c == '_');

    public override string ToString() => $"{Namespace}/{Name}";
}
