using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>
/// An <c>attached-listeners</c> entry holds the listeners of a Gateway API gateway, which serve <c>attached-route</c> entries. The kind is
/// an extension, and the Kubernetes controller writes it.
/// </summary>
public sealed record AttachedListeners : ConfigEntry, IAttachedEntry
{
    public const string KindWord = "attached-listeners";

    public override string Kind => KindWord;

    /// <summary>Identifies the gateway.</summary>
    /// <field default="required"/>
    public ParentReference? Parent { get; init; }

    /// <summary>Lists the ports and host names to which routes attach.</summary>
    public ImmutableArray<GatewayListener> Listeners { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Names a PEM file on the gateway with a chain and its key, which it presents to the backends that have <c>TLS</c>.</summary>
    public string BackendCertFile { get; init => field = value ?? ""; } = "";
}
