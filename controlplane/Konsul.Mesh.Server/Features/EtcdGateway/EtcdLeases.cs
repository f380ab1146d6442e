using System.Buffers.Binary;
using System.Security.Cryptography;
using Google.Protobuf;
using Grpc.Core;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Etcd.Protocol;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Model.Sessions;
using Konsul.Mesh.Server.Features.Sessions;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.Sessions;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>etcd's lease operations, for JSON and gRPC. A lease is a session with delete behavior and no lock-delay.</summary>
internal sealed class EtcdLeases(ReplicatedState state, EtcdStore store, SessionRenewal renewal)
{
    private const long MaxTtl = 10L * 365 * 24 * 3600;

    public async Task<LeaseGrantResponse> GrantAsync(LeaseGrantRequest request, EtcdPrincipal principal, CancellationToken stop)
    {
        if (request.TTL > MaxTtl)
            throw EtcdErrors.Of(StatusCode.OutOfRange, "etcdserver: too large lease TTL");
        if (request.ID < 0)
            throw EtcdErrors.Invalid("ID must not be negative");
        var ttl = Math.Max(request.TTL, 1);
        var id = request.ID > 0 ? request.ID : Math.Max(BinaryPrimitives.ReadInt64LittleEndian(RandomNumberGenerator.GetBytes(8)) & long.MaxValue, 1);

        // A session expires after twice its TTL, but a lease after exactly its TTL.
        var session = new Session
        {
            Id = LeaseId.ToSession(id),
            Namespace = principal.Namespace,
            Name = "etcd lease",
            Node = state.NodeName,
            Behavior = SessionBehavior.Delete,
            Ttl = TimeSpan.FromSeconds(ttl) / 2,
        };
        var result = await state.TryWriteAsync(principal.Access, new CreateSession { Session = session }, stop);
        if (result.Failure == ApplyFailure.Conflict)
            throw EtcdErrors.Of(StatusCode.FailedPrecondition, "etcdserver: lease already exists");
        return result.Success ? new LeaseGrantResponse { Header = store.Header(result.Index), ID = id, TTL = ttl } : throw EtcdErrors.Invalid(result.Reason);
    }

    public async Task<LeaseRevokeResponse> RevokeAsync(LeaseRevokeRequest request, EtcdPrincipal principal, CancellationToken stop)
    {
        var session =
            await FindAsync(request.ID, principal, AclAccess.Write, stop) ?? throw EtcdErrors.LeaseNotFound();
        var result = await state.WriteAsync(
            principal.Access, new DestroySession { Key = NamespacedKey.Of(session.Namespace, session.Id) }, stop);
        return new LeaseRevokeResponse { Header = store.Header(result.Index) };
    }

    /// <summary>One renewal. A lease that is gone has no TTL left.</summary>
    public async Task<LeaseKeepAliveResponse> KeepAliveAsync(LeaseKeepAliveRequest request, EtcdPrincipal principal, CancellationToken stop)
    {
        var session = await FindAsync(request.ID, principal, AclAccess.Write, stop);
        try
        {
            if (session is not null)
                await renewal.RenewAsync(NamespacedKey.Of(session.Namespace, session.Id), stop);
        }
        catch (ApiException e) when (e.Status == 404)
        {
            session = null;
        }

        return new LeaseKeepAliveResponse { Header = store.Header(state.View.Index), ID = request.ID, TTL = Granted(session) };
    }

    /// <summary>Only the leader knows the remaining time, so this returns the full TTL as an upper bound.</summary>
    public async Task<LeaseTimeToLiveResponse> TimeToLiveAsync(
        LeaseTimeToLiveRequest request, EtcdPrincipal principal, CancellationToken stop)
    {
        var session = await FindAsync(request.ID, principal, AclAccess.Read, stop);
        var view = state.View;
        var response = new LeaseTimeToLiveResponse { Header = store.Header(view.Index), ID = request.ID, TTL = session is null ? -1 : Granted(session), GrantedTTL = Granted(session) };
        if (session is not null && request.Keys)
            response.Keys.AddRange(view.Sessions.Held(principal.Namespace, session.Id)
                .Where(k => principal.Access.Sees.Key(NamespacedKey.Of(principal.Namespace, k))).Select(ByteString.CopyFromUtf8));
        return response;
    }

    public async Task<LeaseLeasesResponse> ListAsync(LeaseLeasesRequest request, EtcdPrincipal principal, CancellationToken stop)
    {
        await state.BarrierAsync(stop);
        var view = state.View;
        var response = new LeaseLeasesResponse { Header = store.Header(view.Index) };
        response.Leases.AddRange(view.Sessions.List(principal.Namespace).Where(principal.Access.Sees.Session).Select(s => LeaseId.Of(s.Id))
            .Where(id => id != 0).Select(id => new LeaseStatus { ID = id }));
        return response;
    }

    private static long Granted(Session? session) => session is null ? 0 : (long)(2 * session.Ttl).TotalSeconds;

    private async Task<Session?> FindAsync(long id, EtcdPrincipal principal, AclAccess access, CancellationToken stop)
    {
        await state.BarrierAsync(stop);
        var session = id > 0 ? state.View.Sessions.Get(principal.Namespace, LeaseId.ToSession(id)) : null;
        if (session is not null)
            principal.Access.Require(AclResource.Session, access, NamespacedKey.Of(principal.Namespace, session.Node));
        return session;
    }
}
