using Google.Protobuf;
using Konsul.Mesh.Wire.Footprints;
using Konsul.Mesh.Wire.Mapping;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Discovery.Resources;

/// <summary>A resource serialised once; the same object, and so the same bytes, goes to every subscriber.</summary>
public sealed class EncodedResource
{
    public EncodedResource(ResourceType type, string name, IMessage body)
    {
        Type = type;
        EmptyReason = (body as Endpoints)?.EmptyReason ?? "";
        var bytes = body.ToByteString();
        Wire = new Resource { Name = name, Version = ResourceVersion.Of(bytes.Span), Body = bytes };
    }

    public ResourceType Type { get; }

    public string Name => Wire.Name;

    public string Version => Wire.Version;

    /// <summary>Set for an endpoints resource with no ready endpoint; otherwise empty.</summary>
    public string EmptyReason { get; }

    /// <summary>A placeholder for data that is not known yet. It does not replace a version that the proxy already has.</summary>
    public bool IsPlaceholder { get; init; }

    /// <summary>Shared by all streams: never changed.</summary>
    internal Resource Wire { get; }

    private Resource Withheld =>
        field ??= new Resource { Name = Name, Version = Version, WithheldFootprint = (ulong)ResourceFootprint.Of(Type, Wire.Body) };

    /// <param name="maxBytes">See <see cref="ProxyNode.MaxResourceBytes"/>.</param>
    internal Resource WireFor(uint maxBytes) => maxBytes > 0 && Wire.Body.Length > maxBytes ? Withheld : Wire;
}
