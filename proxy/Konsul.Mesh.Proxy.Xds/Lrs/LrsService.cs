using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Konsul.Mesh.Proxy.Xds.Ads;
using Konsul.Mesh.Proxy.Xds.Serving;
using Konsul.Mesh.Proxy.Xds.Translation;
using Konsul.Mesh.Proxy.Xds.V3;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Xds.Lrs;

/// <summary>The load reporting service, through which a gRPC library counts its calls by cluster and locality.</summary>
public sealed class LrsService(WorkloadState state, AdsService ads, LoadCollector collector)
{
    public const string Method = "/envoy.service.load_stats.v3.LoadReportingService/StreamLoadStats";

    /// <summary>gRPC's C core accepts no shorter one.</summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(1);

    public async Task HandleAsync(HttpContext http)
    {
        var call = new GrpcCall(http);
        await state.WaitForSnapshotAsync(http.RequestAborted);
        if (collector.Open() is not { } stream)
        {
            call.End(GrpcCall.ResourceExhausted, $"at most {LoadCollector.MaxStreams} load report streams may be open");
            return;
        }

        try
        {
            await ServeAsync(call, stream, http.Connection.Id);
            call.End(GrpcCall.Ok);
        }
        catch (Exception e) when (e is InvalidDataException or InvalidProtocolBufferException)
        {
            call.End(GrpcCall.InvalidArgument, e.Message);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            http.Abort();
        }
        finally
        {
            collector.Close(stream);
        }
    }

    private async Task ServeAsync(GrpcCall call, LoadCollector.StreamLoad stream, string connection)
    {
        var response = new LoadStatsResponse { SendAllClusters = true, LoadReportingInterval = ReportInterval.ToDuration() };
        var isNode = false;
        for (var isFirst = true; await call.ReadAsync() is { } message; isFirst = false)
        {
            var report = LoadStatsRequest.Parser.ParseFrom(message);
            isNode |= report.Node?.IsNode() == true;
            stream.OmitsUnchanged = isNode;
            collector.Record(stream, report, state.Snapshot);

            // Node ends its discovery stream when its last channel closes, but never this one, which would keep the process from exiting.
            // It tries again at once, and then after a pause that does not hold the process, provided that it gets no response.
            if (isNode && !ads.Serves(connection))
                return;
            if (isFirst)
                await call.WriteAsync(response);
        }
    }
}
