namespace Konsul.Mesh.Formats.GatewayApi;

/// <summary>Basic authentication with the htpasswd file in one key of a Secret, which is in the RouteFilter's namespace.</summary>
/// <param name="Realm">Empty for the default.</param>
public sealed record BasicAuthSpec(string SecretName, string Key, string Realm)
{
    /// <summary>As in ingress-nginx.</summary>
    public const string DefaultKey = "auth";
}
