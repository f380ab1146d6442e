using k8s.Models;

namespace Konsul.Mesh.Kubernetes.Catalog;

/// <summary>
/// The port whose catalog service has the Service's own name. It is the first TCP port of a new Service, and stays that port however the
/// list is edited: callers, routes and gateways would otherwise be sent to another port.
/// </summary>
internal static class DefaultPort
{
    /// <summary>
    /// Holds NUMBER:NAME of the port, even after its removal. It is set on cached objects only, and is not a valid annotation key.
    /// </summary>
    private const string Key = "(default port)";

    /// <summary>Null while it is removed.</summary>
    public static V1ServicePort? Of(V1Service service) => service.GetAnnotation(Key) is { } chosen
        ? service.TcpPorts().FirstOrDefault(port => Describe(port) == chosen)
        : service.TcpPorts().FirstOrDefault();

    /// <summary>Carries the choice over to the next version of a Service, and with it the <see cref="PortAliases"/>.</summary>
    public static V1Service Inherit(V1Service? old, V1Service service)
    {
        if (old is null || old.Uid() != service.Uid())
            return service;
        var previous = old.GetAnnotation(Key)?.Split(':') is [var number, var name]
            ? new V1ServicePort { Port = int.Parse(number, null), Name = name }
            : Of(old);
        var others = old.TcpPorts().Where(port => port.Port != Of(old)?.Port).ToList();
        var chosen = Choose(service, previous, port => others.Exists(other => other.Name == port.Name || other.Port == port.Port));
        return PortAliases.Inherit(old, chosen);
    }

    /// <param name="service">Is not modified.</param>
    /// <param name="previous">As much as is known of its last default port.</param>
    /// <param name="isSecondary">Whether a port has had a catalog service NAME_PORTNAME so far.</param>
    public static V1Service Choose(V1Service service, V1ServicePort? previous, Func<V1ServicePort, bool> isSecondary)
    {
        var ports = service.TcpPorts().ToList();
        var chosen = ports.Find(port => string.IsNullOrEmpty(port.Name) || port.Name == previous?.Name)
            ?? ports.Where(port => port.Port == previous?.Port).Concat(ports.Take(1)).FirstOrDefault(port => !isSecondary(port));
        if (chosen is not null && chosen.Port == Of(service)?.Port)
            return service;
        var annotations = service.Annotations()?.ToDictionary() ?? [];
        annotations[Key] = Describe(chosen ?? previous ?? new());
        return service with { Metadata = service.Metadata with { Annotations = annotations } };
    }

    private static string Describe(V1ServicePort port) => $"{port.Port}:{port.Name}";
}
