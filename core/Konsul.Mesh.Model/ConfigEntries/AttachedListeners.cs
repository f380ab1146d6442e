using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>The listeners of an ingress gateway that serves <see cref="AttachedRoute"/> entries.</summary>
public sealed record AttachedListeners : ConfigEntry, IAttachedEntry
{
    public const string KindWord = "attached-listeners";

    public override string Kind => KindWord;

    public ParentReference? Parent { get; init; }

    public ImmutableArray<GatewayListener> Listeners { get; init => field = value.IsDefault ? [] : value; } = [];
}
