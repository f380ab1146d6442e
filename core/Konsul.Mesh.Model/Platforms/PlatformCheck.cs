namespace Konsul.Mesh.Model.Platforms;

/// <summary>The IDs of the checks that konsul-controller runs for <c>konsulctl check</c>.</summary>
public static class PlatformCheck
{
    public const string Webhooks = "kubernetes-webhooks";
    public const string Admission = "kubernetes-admission";
    public const string Network = "kubernetes-network";
    public const string Gateways = "kubernetes-gateways";
    public const string Resources = "kubernetes-resources";
    public const string Guards = "kubernetes-guards";

    /// <summary>Its findings join those of the servers, proxies and agents.</summary>
    public const string Components = "components";
}
