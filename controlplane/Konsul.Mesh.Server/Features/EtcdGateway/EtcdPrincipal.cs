using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.InFlight;
using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>A JSON or gRPC caller. Key rules apply to its keys, and session rules to its leases.</summary>
/// <param name="Namespace">Empty for the default one.</param>
/// <param name="Access">The token's permissions.</param>
internal sealed record EtcdPrincipal(string Namespace, RequestAccess Access, RequestMemory Memory)
{
    /// <summary>A protobuf message is built as a whole, so its size has a limit.</summary>
    public long MaxResponseBytes => Memory.Budgets.WholeResults.Limit;

    /// <summary>Waits for the memory of a response. Call it before any write, so that a refusal leaves everything as it was.</summary>
    /// <exception cref="Grpc.Core.RpcException">The response would be too large.</exception>
    public ValueTask ReserveResponseAsync(long bytes) =>
        bytes <= MaxResponseBytes ? Memory.ReserveResultAsync(bytes) : throw EtcdErrors.ResponseTooLarge(bytes, MaxResponseBytes);

    /// <summary>Requires access to every possible key in the range: etcd locks depend on seeing all of them.</summary>
    public void Require(KeyRange range, AclAccess access)
    {
        if (range.Kind == KeyRangeKind.One)
            Access.Require(AclResource.Key, access, NamespacedKey.Of(Namespace, range.Start));
        else
            Access.RequireBelow(AclResource.Key, access, NamespacedKey.Of(Namespace, range.CommonStart));
    }

    /// <summary>Authorizes both branches, because the outcome could otherwise reveal unreadable keys.</summary>
    public void Require(TxnRequest request)
    {
        foreach (var compare in request.Compare)
            Require(KeyRange.Of(compare.Key), AclAccess.Read);
        foreach (var step in request.Success.Concat(request.Failure))
        {
            if (step.RequestRange is { } range)
                Require(KeyRange.Of(range.Key, range.RangeEnd), AclAccess.Read);
            else if (step.RequestPut is { } put)
                Require(KeyRange.Of(put.Key), AclAccess.Write);
            else if (step.RequestDeleteRange is { } deletion)
                Require(KeyRange.Of(deletion.Key, deletion.RangeEnd), AclAccess.Write);
        }
    }

    /// <summary>Whether the token still exists and has the same access. Checked before each watch response.</summary>
    public bool TryReauthorize()
    {
        try
        {
            Access.Renew();
            return true;
        }
        catch (ApiException)
        {
            return false;
        }
    }
}
