using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.ExternalAuthorization;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>Applies a gateway policy's allowlist, body limit and compression. Without one, the gateway's own options hold.</summary>
internal sealed class GatewayPolicyStage(ProxyEngineOptions options)
{
    private static readonly LocalReply Denied = new(StatusCodes.Status403Forbidden, ResponseFlag.INT, "access denied");

    private readonly ResponseCompressor _compressor = new(options.Buffers);

    /// <summary>Whether the stage applies to requests without a policy.</summary>
    public bool HasDefaults { get; } = options.MaxRequestBytes > 0 || options.CompressesResponses;

    /// <summary>Only the general path counts a body of unknown length, or shows an authorizer the body.</summary>
    public bool NeedsGeneralPath(GatewayPolicyModel? policy, ProxyRequest request) =>
        ExternalAuthorizer.NeedsGeneralPath(policy?.Checks, request)
        || (LimitOf(policy) > 0 && request.BodyLength is null);

    /// <returns>Null if the request may go on.</returns>
    public LocalReply? Apply(GatewayPolicyModel? policy, ProxyRequest request)
    {
        if (policy?.Admits(request.Client) == false)
        {
            return Denied;
        }

        var limit = LimitOf(policy);
        if (limit > 0 && request.BodyLength > limit)
        {
            return LocalReply.BodyTooLarge;
        }

        if (GeneralPath.ContextOf(request) is { } context)
        {
            context.Body.MaxBytes = limit > 0 ? limit : long.MaxValue;
        }

        request.Compressor = Compresses(policy) ? _compressor : null;
        return null;
    }

    private long LimitOf(GatewayPolicyModel? policy) => policy?.MaxRequestBytes ?? options.MaxRequestBytes;

    private bool Compresses(GatewayPolicyModel? policy) => policy?.Compresses ?? options.CompressesResponses;
}
