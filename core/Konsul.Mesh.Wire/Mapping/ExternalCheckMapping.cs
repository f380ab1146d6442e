using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Mapping;

/// <summary>Moves what a check protects into the fields where proxies expect it if a resource has checks.</summary>
public static class ExternalCheckMapping
{
    public static Intentions Guard(Intentions wire, IReadOnlyList<ExternalCheck> checks) =>
        checks.Count == 0 ? wire : new() { Checked = wire, Checks = { checks.Select(ToWire) } };

    internal static Listener.Types.Gateway Guard(this Listener.Types.Gateway wire, IReadOnlyList<ExternalCheck> checks)
    {
        if (checks.Count > 0)
        {
            wire.Checks.AddRange(checks.Select(ToWire));
            wire.CheckedIngress.AddRange(wire.Ingress);
            wire.Ingress.Clear();
        }

        return wire;
    }

    /// <summary>Puts a gateway's ports back, and returns the checks that guard them.</summary>
    internal static IReadOnlyList<ExternalCheck> Unguard(Listener.Types.Gateway wire)
    {
        if (wire.Checks.Count > 0)
        {
            wire.Ingress.Clear();
            wire.Ingress.AddRange(wire.CheckedIngress);
        }

        return Read(wire.Service, wire.Checks);
    }

    /// <summary>An invalid check does not reject its resource, because the previous one may have no checks at all.</summary>
    internal static ExternalCheck[] Read(string service, IEnumerable<AuthorizationCheck> wire) =>
        [.. wire.Select(check => ExternalCheckReader.Compile(check.Arguments, service, check.MeshWide))];

    private static AuthorizationCheck ToWire(ExternalCheck check) => new() { Arguments = check.Arguments, MeshWide = check.IsMeshWide };
}
