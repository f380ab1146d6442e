namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>How redirected traffic is taken in.</summary>
public sealed record TransparentProxyConfig
{
    /// <summary>Sets the port on which the sidecar receives the app's captured connections.</summary>
    /// <field default="`15001`"/>
    public int OutboundListenerPort { get; init; }

    /// <summary>Lets transparent callers reach a single instance by its own address and port.</summary>
    public bool DialedDirectly { get; init; }
}
