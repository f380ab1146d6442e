using Grpc.Core;
using Grpc.Health.V1;
using Grpc.Net.Client;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Net;
using static Grpc.Health.V1.HealthCheckResponse.Types;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>Passes when the target's grpc.health.v1 service responds SERVING. Every probe opens a new connection.</summary>
internal sealed class GrpcProbe : IProbe
{
    public async Task<ProbeResult> RunAsync(HealthCheck check, CancellationToken cancellationToken)
    {
        var definition = check.Definition;
        if (!GrpcTarget.TryParse(definition.Grpc, out var target))
            return new ProbeResult(CheckStatus.Critical, $"gRPC check: \"{definition.Grpc}\" is not host:port[/service]");
        var handler = GrpcHttpHandler.Create();
        handler.ConnectCallback = ProbeDialer.ConnectCallback(definition);
        if (definition.GrpcUseTls)
            handler.SslOptions = ProbeTls.Options(definition, target.Address.Host);
        using var channel = GrpcChannel.ForAddress(
            $"{(definition.GrpcUseTls ? "https" : "http")}://{target.Address}",
            new GrpcChannelOptions { HttpHandler = handler, DisposeHttpClient = true, MaxReceiveMessageSize = CheckOutput.DefaultMaxBytes });
        try
        {
            var request = new HealthCheckRequest { Service = target.Service };
            using var call = new Health.HealthClient(channel).CheckAsync(request, cancellationToken: cancellationToken);
            var status = (await call.ResponseAsync).Status;
            return status == ServingStatus.Serving
                ? new ProbeResult(CheckStatus.Passing, $"gRPC check {definition.Grpc}: success")
                : new ProbeResult(CheckStatus.Critical, $"gRPC check {definition.Grpc}: service is {NameOf(status)}");
        }
        catch (RpcException e) when (!cancellationToken.IsCancellationRequested)
        {
            return ProbeResult.Failed($"gRPC check {definition.Grpc}: {e.Status.StatusCode}: {e.Status.Detail}", e.Status.DebugException);
        }
        catch (RpcException e)
        {
            throw new OperationCanceledException(e.Message, e, cancellationToken);
        }
    }

    private static string NameOf(ServingStatus status) =>
        HealthCheckResponse.Descriptor.EnumTypes[0].FindValueByNumber((int)status)?.Name ?? $"in unknown state {(int)status}";
}
