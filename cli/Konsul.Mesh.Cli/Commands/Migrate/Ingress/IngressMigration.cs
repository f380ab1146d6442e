using System.Text.Json.Nodes;
using Konsul.Mesh.Formats.GatewayApi;
using Konsul.Mesh.Injection;

namespace Konsul.Mesh.Cli.Commands.Migrate.Ingress;

/// <summary>
/// Converts in two steps. It first merges the Ingresses into the servers and locations that ingress-nginx would configure, because one
/// Ingress can change what the paths of another mean. It then writes the listeners and rules that behave like those.
/// </summary>
internal static class IngressMigration
{
    /// <returns>The resources to apply, unless the report has errors.</returns>
    /// <exception cref="CliException">The input is invalid.</exception>
    public static List<JsonObject> Convert(InputObjects input, MigrationOptions options, IngressReport report)
    {
        try
        {
            var config = ReadConfig(input, options.ConfigMap, report);
            var ingresses = Select(input, options.IngressClass, report)
                .Select(item => new SourceIngress(item.Name, item.Json, input, config, report)).ToList();
            var servers = new NginxServers(options.DefaultCertificate, report).Of(ingresses);
            if (servers.Count == 0)
                throw new CliException(CliExit.BadFile, WhyNoServers(input, ingresses, options.IngressClass));

            var output = new OutputResources(report);
            var gateway = new GatewayWriter(GatewayOf(options, ingresses, input), servers, output);
            servers.ForEach(new RouteWriter(gateway, config, input, output, report).Write);
            gateway.Write(config.GatewayOptions);
            output.WarnOfShadowedRules();
            foreach (var ingress in ingresses)
                ingress.Annotations.Report(whyUnread: ingress.Canary is null ? null : "ingress-nginx ignores it on this canary");
            return output.All;
        }
        catch (SpecException e)
        {
            throw new CliException(CliExit.BadFile, e.Message);
        }
    }

    private static string WhyNoServers(InputObjects input, List<SourceIngress> selected, string wanted) =>
        selected.Count > 0 ? "the input has only canaries; add the Ingresses that they belong to"
        : input.OfKind("Ingress").Any() ? $"the input has no Ingress of the class {wanted}; name their class with --ingress-class"
        : "the input has no Ingress";

    private static ObjectName GatewayOf(MigrationOptions options, List<SourceIngress> ingresses, InputObjects input)
    {
        var shared = ingresses.Select(ingress => ingress.Name.Namespace).Distinct().ToList() is [var only] ? only : input.DefaultNamespace;
        return options.Gateway.Namespace.Length > 0 ? options.Gateway : options.Gateway with { Namespace = shared };
    }

    private static ControllerConfig ReadConfig(InputObjects input, ObjectName? named, IngressReport report)
    {
        var name = named ?? MigrationOptions.DefaultConfigMap;
        var data = input.DataOf(name);
        if (data is null && named is not null)
            throw new CliException(CliExit.BadFile, $"the input lacks the ConfigMap {name}, which --configmap names");
        if (data is null)
            report.Warn($"ConfigMap {name}", "it is not in the input, and may restrict every Ingress; add it, or use --configmap");
        return new ControllerConfig(new NginxSettings($"ConfigMap {name}", data ?? [], report));
    }

    /// <returns>In the order in which ingress-nginx lets them claim a host or a path.</returns>
    private static IEnumerable<(ObjectName Name, JsonObject Json)> Select(InputObjects input, string wanted, IngressReport report)
    {
        var byAge = input.OfKind("Ingress")
            .OrderBy(item => item.Json.TextAt("metadata", "creationTimestamp"), StringComparer.Ordinal)
            .ThenByDescending(item => $"{item.Name}", StringComparer.Ordinal);
        foreach (var (name, json) in byAge)
        {
            var written = json.TextAt("spec", "ingressClassName") ?? json.TextAt("metadata", "annotations", "kubernetes.io/ingress.class");
            if (string.IsNullOrEmpty(written))
                report.Warn($"Ingress {name}", "it has no class; remove it from the input if ingress-nginx does not serve it");
            else if (written != wanted)
                report.Warn($"Ingress {name}", $"it is left out, because its class is {written}");
            if (string.IsNullOrEmpty(written) || written == wanted)
                yield return (name, json);
        }
    }
}
