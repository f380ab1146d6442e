using Grpc.Core;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Microsoft.AspNetCore.Http.Features;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>
/// Authenticates a gRPC caller. The token is in <c>x-consul-token</c> or, for etcd clients, <c>token</c>; <c>x-consul-namespace</c> names a
/// namespace.
/// </summary>
internal sealed class EtcdCaller(IAclResolver acl)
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

    /// <exception cref="ApiException">403: no token has that secret. 400: the namespace is invalid or reserved.</exception>
    public async ValueTask<EtcdPrincipal> AdmitAsync(ServerCallContext call)
    {
        var memory = call.GetHttpContext().Features.GetRequiredFeature<EtcdCallMemory>().MessageRead();
        var token = call.RequestHeaders.GetValue("x-consul-token") ?? call.RequestHeaders.GetValue("token");
        var access = await RequestAccess.OfAsync(acl, token, call.CancellationToken);
        return new EtcdPrincipal(NamespaceField.Resolve(call.RequestHeaders.GetValue("x-consul-namespace"), ""), access, memory);
    }
}
