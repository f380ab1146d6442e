using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>Who asks, whichever way they came. Keys and leases have the rules of keys and sessions.</summary>
/// <param name="Namespace">Empty for the default one.</param>
/// <param name="Access">What their token allows.</param>
internal sealed record EtcdPrincipal(string Namespace, RequestAccess Access)
{
    /// <summary>All keys that may ever be in it must be allowed: who locks with etcd's keys counts on seeing every one of them.</summary>
    public void Require(KeyRange range, AclAccess access)
    {
        if (range.Kind == KeyRangeKind.One)
            Access.Require(AclResource.Key, access, NamespacedKey.Of(Namespace, range.Start));
        else
            Access.RequireBelow(AclResource.Key, access, NamespacedKey.Of(Namespace, range.CommonStart));
    }

    /// <summary>What it may come to do must be allowed, whatever it does: else its outcome would tell of keys that may not be read.</summary>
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

    /// <summary>Whether the token still is there and allows what it allowed. Asked again before each thing that a watch tells.</summary>
    public bool MayGoOn()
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
