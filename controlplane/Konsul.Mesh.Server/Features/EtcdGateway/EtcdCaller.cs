using Grpc.Core;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Server.Replication;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>
/// Authenticates a gRPC caller. The token is in <c>x-consul-token</c> or, for etcd clients, <c>token</c>; <c>x-consul-namespace</c> names a
/// namespace.
/// </summary>
internal sealed class EtcdCaller(StateGate gate, IAclResolver acl)
{
    public async Task<TResponse> RunAsync<TRequest, TResponse>(
        Func<TRequest, EtcdPrincipal, CancellationToken, Task<TResponse>> work, TRequest request, ServerCallContext call)
    {
        try
        {
            return await work(request, await AdmitAsync(call), call.CancellationToken);
        }
        catch (ApiException e)
        {
            throw EtcdErrors.Of(e);
        }
    }

    /// <summary>For a stream of watches. Clients give up a watch that is canceled, but open a stream that fails again.</summary>
    /// <exception cref="RpcException">UNAVAILABLE: this server lacks its state, or cannot tell whether the token exists.</exception>
    public async Task CatchUpAsync(ServerCallContext call)
    {
        try
        {
            await gate.WaitUntilLoadedAsync(call.CancellationToken);
            if (acl.Enabled && TokenOf(call) is { Length: > 0 } token)
                await acl.CatchUpAsync(token, call.CancellationToken);
        }
        catch (ApiException e)
        {
            throw EtcdErrors.Of(e);
        }
    }

    /// <exception cref="ApiException">
    /// 403: no token has that secret. 400: the namespace is invalid or reserved. 500: this server lacks the state to answer from.
    /// </exception>
    public async ValueTask<EtcdPrincipal> AdmitAsync(ServerCallContext call)
    {
        var memory = call.GetHttpContext().Features.GetRequiredFeature<EtcdCallMemory>().MessageRead();
        await gate.WaitUntilLoadedAsync(call.CancellationToken);
        var access = await RequestAccess.OfAsync(acl, TokenOf(call), call.CancellationToken);
        return new EtcdPrincipal(NamespaceField.Resolve(call.RequestHeaders.GetValue("x-consul-namespace"), ""), access, memory);
    }

    private static string? TokenOf(ServerCallContext call) =>
        call.RequestHeaders.GetValue("x-consul-token") ?? call.RequestHeaders.GetValue("token");
}
