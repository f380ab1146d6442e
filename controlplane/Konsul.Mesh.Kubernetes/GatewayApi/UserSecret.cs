using Konsul.Mesh.Formats.GatewayApi;

namespace Konsul.Mesh.Kubernetes.GatewayApi;

/// <summary>The key of a Secret that holds an htpasswd file.</summary>
internal sealed record UserSecret(string Namespace, string Name, string Key)
{
    private const string Prefix = "users";

    public UserSecret(string ns, BasicAuthSpec spec)
        : this(ns, spec.SecretName, spec.Key)
    {
    }

    /// <summary>The name of its copy in a Gateway's Secret. It is unique, because only a key can have an underscore.</summary>
    public string File => $"{Prefix}_{Namespace}_{Name}_{Key}";

    /// <returns>Null unless the path ends in a <see cref="File"/>.</returns>
    public static UserSecret? OfPath(string path) =>
        path[(path.LastIndexOf('/') + 1)..].Split('_', 4) is [Prefix, var ns, var name, var key] ? new(ns, name, key) : null;

    public override string ToString() => $"Secret {Namespace}/{Name}";
}
