using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Injection;

/// <summary>Parses <see cref="Annotations.Upstreams"/>.</summary>
public static class UpstreamAnnotation
{
    /// <param name="text">The annotation's value, or null.</param>
    /// <param name="ns">The pod's namespace, which bare service names belong to.</param>
    /// <exception cref="InjectionException">An item is malformed, or two share a local port.</exception>
    public static IReadOnlyList<Upstream> Parse(string? text, string ns)
    {
        var upstreams = new List<Upstream>();
        foreach (var item in AnnotationValues.List(text))
        {
            var parts = item.Split(':', StringSplitOptions.TrimEntries);
            if (parts.Length is < 2 or > 3)
                throw Invalid("must be [NAMESPACE/]SERVICE:LOCAL_PORT[:DATACENTER]");
            if (QualifiedName.Check(parts[0]) is { } badName)
                throw Invalid($"has a service name that {badName}");
            var port = AnnotationValues.Port(parts[1]) ?? throw Invalid("has a local port that is not between 1 and 65535");
            if (parts.Length == 3 && Names.CheckName(parts[2]) is { } badDatacenter)
                throw Invalid($"has a datacenter that {badDatacenter}");
            if (upstreams.Exists(upstream => upstream.LocalBindPort == port))
                throw Invalid("has the local port of another upstream");
            upstreams.Add(new Upstream
            {
                DestinationName = QualifiedName.Resolve(ns, parts[0]),
                LocalBindPort = port,
                Datacenter = parts.Length == 3 ? parts[2] : "",
            });

            InjectionException Invalid(string reason) => AnnotationValues.Invalid(Annotations.Upstreams, item, reason);
        }

        return upstreams;
    }
}
