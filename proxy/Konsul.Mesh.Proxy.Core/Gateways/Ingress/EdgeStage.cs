using Konsul.Mesh.Proxy.Core.Configuration;
using Konsul.Mesh.Proxy.Core.ExternalAuthorization;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Proxy.Core.Forwarding.Yarp;
using Konsul.Mesh.Proxy.Core.Routing;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>Applies an edge policy's allowlist, body limit and compression. A null policy leaves only the gateway's own options.</summary>
internal sealed class EdgeStage(ProxyEngineOptions options)
{
    private static readonly LocalReply Denied = new(StatusCodes.Status403Forbidden, ResponseFlag.INT, "access denied");

    private readonly ResponseCompressor _compressor = new();

    /// <summary>Whether the stage applies to requests without a policy.</summary>
    public bool HasDefaults { get; } = options.MaxRequestBytes > 0 || options.CompressesResponses;

    /// <summary>Only the general path counts a body of unknown length, compresses, or shows an authorizer the body.</summary>
    public bool NeedsGeneralPath(EdgeModel? edge, ProxyRequest request) =>
        ExternalAuthorizer.NeedsGeneralPath(edge?.Checks, request)
        || (LimitOf(edge) > 0 && request.BodyLength is null)
        || (Compresses(edge) && ResponseCompressor.IsAcceptedBy(request));

    /// <returns>Null if the request may go on.</returns>
    public LocalReply? Apply(EdgeModel? edge, ProxyRequest request)
    {
        if (edge?.Admits(request.Client) == false)
        {
            return Denied;
        }

        var limit = LimitOf(edge);
        if (limit > 0 && request.BodyLength > limit)
        {
            return LocalReply.BodyTooLarge;
        }

        if (GeneralPath.ContextOf(request) is { } context)
        {
            context.Body.MaxBytes = limit > 0 ? limit : long.MaxValue;
            context.Compressor = Compresses(edge) ? _compressor : null;
        }

        return null;
    }

    private long LimitOf(EdgeModel? edge) => edge?.MaxRequestBytes ?? options.MaxRequestBytes;

    private bool Compresses(EdgeModel? edge) => edge?.Compresses ?? options.CompressesResponses;
}
