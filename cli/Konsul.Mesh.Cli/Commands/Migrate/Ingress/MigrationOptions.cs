namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

/// <param name="Gateway">Its namespace is empty if the user has named none.</param>
/// <param name="ConfigMap">Null for <see cref="DefaultConfigMap"/>, which the input need not have.</param>
internal sealed record MigrationOptions(ObjectName Gateway, string IngressClass, ObjectName? ConfigMap, ObjectName? DefaultCertificate)
{
    public static readonly ObjectName DefaultConfigMap = new("ingress-nginx", "ingress-nginx-controller");
}
