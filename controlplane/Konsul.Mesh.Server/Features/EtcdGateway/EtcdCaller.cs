using Grpc.Core;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>Who asks over gRPC: a token comes as <c>x-consul-token</c> or, as etcd's clients send theirs, as <c>token</c>; <c>x-consul-namespace</c> names a
/// namespace.</summary>
internal sealed class EtcdCaller(IAclResolver acl)
{
    public async Task<TResponse> RunAsync<TRequest, TResponse>(
        Func<TRequest, EtcdPrincipal, CancellationToken, Task<TResponse>> work, TRequest request, ServerCallContext call)
    {
        try
        {
            return await work(request, Admit(call), call.CancellationToken).ConfigureAwait(false);
        }
        catch (ApiException e)
        {
            throw EtcdErrors.Of(e);
        }
    }

    /// <exception cref="ApiException">403: no token has that secret.</exception>
    public EtcdPrincipal Admit(ServerCallContext call)
    {
        var access = RequestAccess.Of(acl, call.RequestHeaders.GetValue("x-consul-token") ?? call.RequestHeaders.GetValue("token"));
        var ns = call.RequestHeaders.GetValue("x-consul-namespace") ?? "";
        if (ns.Length == 0 || NamespacedKey.IsDefault(ns))
            return new EtcdPrincipal("", access);
        return Names.CheckName(ns) is { } wrong ? throw EtcdErrors.Invalid($"the namespace {wrong}") : new EtcdPrincipal(ns, access);
    }
}
