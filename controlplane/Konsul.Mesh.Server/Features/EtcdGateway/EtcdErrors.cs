using Grpc.Core;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>Errors with the messages and gRPC codes that etcd clients match.</summary>
internal static class EtcdErrors
{
    public const string PermissionDenied = "etcdserver: permission denied";

    public static RpcException Invalid(string text) => Of(StatusCode.InvalidArgument, text);

    public static RpcException LeaseNotFound() => Of(StatusCode.NotFound, "etcdserver: requested lease not found");

    public static RpcException Compacted() => Of(StatusCode.OutOfRange, "etcdserver: mvcc: required revision has been compacted");

    public static RpcException FutureRevision() => Of(StatusCode.OutOfRange, "etcdserver: mvcc: required revision is a future revision");

    /// <summary>Not ResourceExhausted, which the JSON gateway sends as 429, since a retry cannot help.</summary>
    public static RpcException ResponseTooLarge(long bytes, long limit) => Invalid(
        $"the response would take {bytes} bytes of memory, and this server allows {limit}; "
        + "read the range in pages with a limit, leave out prev_kv, or raise the server's memory limit");

    /// <summary>Makes the client fail over to another server.</summary>
    public static RpcException Stopping() => Of(StatusCode.Unavailable, "etcdserver: server stopped");

    public static RpcException Of(StatusCode code, string text) => new(new Status(code, text));

    /// <summary>Maps a log or state error to its etcd equivalent.</summary>
    public static RpcException Of(ApiException refused) =>
        refused.Message.StartsWith(ApiException.NoLeaderText, StringComparison.Ordinal)
            ? Of(StatusCode.Unavailable, "etcdserver: no leader")
        : refused is { Status: 403, Message: AclCaller.NotFound } ? Of(StatusCode.Unauthenticated, "etcdserver: invalid auth token")
        : refused.Status == 403 ? Of(StatusCode.PermissionDenied, PermissionDenied)
        : refused.Status is 429 or 503 ? Of(StatusCode.ResourceExhausted, "etcdserver: too many requests")
        : refused.Status == 507 ? Of(StatusCode.ResourceExhausted, "etcdserver: mvcc: database space exceeded")
        : refused.Status < 500 ? Invalid(refused.Message)
        : Of(StatusCode.Unavailable, refused.Message);
}
