namespace Konsul.Mesh.Discovery.Streams;

internal enum PushPriority
{
    /// <summary>Endpoints and intentions, and any change of a service that the proxy calls through its directory.</summary>
    Urgent,

    /// <summary>New streams and other configuration.</summary>
    Normal,

    /// <summary>Services that the proxy does not call.</summary>
    Background,
}
