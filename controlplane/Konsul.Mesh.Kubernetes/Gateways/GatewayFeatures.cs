namespace Konsul.Mesh.Kubernetes.Gateways;

/// <summary>The features that the GatewayClass lists. Add one only when <c>make conformance</c> has passed its tests.</summary>
internal static class GatewayFeatures
{
    private static readonly string[] OfGateways =
    [
        "", "AddressEmpty", "BackendClientCertificate", "FrontendClientCertificateValidation",
        "FrontendClientCertificateValidationInsecureFallback", "HTTPListenerIsolation", "HTTPSListenerDetectMisdirectedRequests",
        "InfrastructurePropagation", "Port8080", "StaticAddresses",
    ];

    private static readonly string[] OfHttpRoutes =
    [
        "", "303RedirectStatusCode", "307RedirectStatusCode", "308RedirectStatusCode", "BackendProtocolH2C", "BackendProtocolWebSocket",
        "BackendRequestHeaderModification", "BackendTimeout", "CORS", "DestinationPortMatching", "HostRewrite", "MethodMatching",
        "NamedRouteRule", "ParentRefPort", "PathRedirect", "PathRewrite", "PortRedirect", "QueryParamMatching", "RequestMirror",
        "RequestMultipleMirrors", "RequestPercentageMirror", "RequestTimeout", "ResponseHeaderModification", "SchemeRedirect",
    ];

    private static readonly string[] Others =
    [
        "BackendTLSPolicy", "BackendTLSPolicySANValidation", "GRPCRoute", "GRPCRouteNamedRouteRule", "ListenerSet", "ReferenceGrant",
        "TLSRoute", "TLSRouteModeMixed", "TLSRouteModeTerminate",
    ];

    /// <summary>In the order that the Gateway API requires.</summary>
    public static IReadOnlyList<string> All { get; } =
    [
        .. OfGateways.Select(name => $"Gateway{name}").Concat(OfHttpRoutes.Select(name => $"HTTPRoute{name}")).Concat(Others)
            .Order(StringComparer.Ordinal),
    ];
}
