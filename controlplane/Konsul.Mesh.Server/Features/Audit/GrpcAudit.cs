using System.Security.Cryptography.X509Certificates;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Wire.V1;
using Microsoft.Extensions.DependencyInjection;

namespace Konsul.Mesh.Server.Features.Audit;

/// <summary>Audits gRPC calls: certificate requests and writes always, reads and streams when they are denied.</summary>
internal sealed class GrpcAudit(AuditLog log) : Interceptor
{
    /// <summary>Intercepts every service of a host. Null when auditing is off.</summary>
    public static GrpcAudit? Register(IServiceCollection services, AuditLog? log)
    {
        if (log is null)
            return null;
        var audit = new GrpcAudit(log);
        services.AddSingleton(audit).Configure<GrpcServiceOptions>(options => options.Interceptors.Add<GrpcAudit>());
        return audit;
    }

    public override Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request, ServerCallContext context, UnaryServerMethod<TRequest, TResponse> continuation) =>
        RunAsync(context, AuditPolicy.IsRecorded(context.Method), async scope =>
        {
            if (request is SignRequest sign)
                scope.Add($"instance:{sign.ProxyId}");
            var response = await continuation(request, context);
            if (response is SignResponse signed)
                scope.Add($"certificate:{SerialOf(signed)}");
            return response;
        });

    public override Task DuplexStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream, IServerStreamWriter<TResponse> responseStream, ServerCallContext context,
        DuplexStreamingServerMethod<TRequest, TResponse> continuation) =>
        RecordDenialAsync(context, () => continuation(requestStream, responseStream, context));

    /// <summary>For a stream, or for a part of one that can be denied without ending it.</summary>
    public Task RecordDenialAsync(ServerCallContext context, Func<Task> work) => RunAsync(context, wanted: false, async _ =>
    {
        await work();
        return true;
    });

    private static string SerialOf(SignResponse response)
    {
        using var leaf = X509CertificateLoader.LoadCertificate(response.Chain[0].Span);
        return BitConverter.ToString(leaf.SerialNumberBytes.ToArray()).Replace('-', ':').ToLowerInvariant();
    }

    private async Task<T> RunAsync<T>(ServerCallContext context, bool wanted, Func<AuditScope, Task<T>> work)
    {
        var scope = AuditScope.Current = new AuditScope();
        var status = StatusCode.OK;
        try
        {
            return await work(scope);
        }
        catch (Exception e)
        {
            status = e switch
            {
                RpcException rpc => rpc.StatusCode,
                ApiException { Status: 403 } => StatusCode.PermissionDenied,
                _ => StatusCode.Unknown,
            };
            throw;
        }
        finally
        {
            var result = status is StatusCode.PermissionDenied or StatusCode.Unauthenticated ? AuditRecord.Denied
                : status is StatusCode.Unknown or StatusCode.Cancelled ? AuditRecord.Unknown
                : status != StatusCode.OK ? AuditRecord.Failed
                : scope.MissingPermission is null ? AuditRecord.Success
                : AuditRecord.Denied;
            if (wanted || scope.Changed || result == AuditRecord.Denied)
            {
                var record = new AuditRecord(log.NextId(), context.GetHttpContext(), scope, "gRPC", context.Method, result);
                log.Enqueue(record with { Status = (int)status });
            }

            scope.Close();
        }
    }
}
