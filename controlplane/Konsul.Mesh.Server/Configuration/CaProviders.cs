namespace Konsul.Mesh.Server.Configuration;

/// <summary>Consul's names for the providers of a CA.</summary>
internal static class CaProviders
{
    /// <summary>Also stands for an imported CA and for an issuer in files, which Consul does not have.</summary>
    public const string BuiltIn = "consul";

    public const string Vault = "vault";
}
