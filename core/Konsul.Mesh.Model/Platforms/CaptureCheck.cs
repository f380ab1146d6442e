namespace Konsul.Mesh.Model.Platforms;

/// <summary>
/// How a sidecar verifies that its pod's traffic is captured. The capture rules exempt the sidecar's own connections, so they have one more
/// rule, which redirects the sidecar's connections to <see cref="Address"/> to the same port of 127.0.0.1.
/// </summary>
public static class CaptureCheck
{
    /// <summary>A loopback address, so that an attempt never leaves the pod, and is refused at once without the rule.</summary>
    public const string Address = "127.75.67.1";

    /// <summary>The proxy's option. Its value names what holds back the app meanwhile.</summary>
    public const string Option = "verify-capture";

    public const string PostStart = "post-start";
    public const string StartupProbe = "startup-probe";
}
