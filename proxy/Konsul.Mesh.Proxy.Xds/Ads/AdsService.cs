using System.Collections.Concurrent;
using Google.Protobuf;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Xds.Serving;
using Konsul.Mesh.Proxy.Xds.V3;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Xds.Ads;

/// <summary>The aggregated discovery service, in its state-of-the-world variant.</summary>
/// <param name="reportsLoad">Whether clusters ask the library for load reports.</param>
public sealed class AdsService(WorkloadState state, bool reportsLoad, TimeProvider time, ILogger<AdsService> log)
{
    private const string Method = "/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources";

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>With the ID of each one's connection.</summary>
    private readonly ConcurrentDictionary<AdsSession, string> _sessions = new();

    /// <summary>Must be set before the first snapshot is published.</summary>
    public IServiceLoader? Loader { get; set; }

    /// <summary>What the connected clients have rejected or cannot reach.</summary>
    public IEnumerable<SettingError> Errors => _sessions.Keys.SelectMany(session => session.Errors);

    public bool HasServer => _sessions.Keys.Any(session => session.IsServer);

    public async Task HandleAsync(HttpContext http)
    {
        var call = new GrpcCall(http);
        if (http.Request.Path != Method)
        {
            call.End(GrpcCall.Unimplemented, "this method is not supported");
            return;
        }

        // After a restart, a client keeps its configuration until there is a new one.
        await state.WaitForSnapshotAsync(http.RequestAborted);
        var session = new AdsSession(state, new TargetResolver(state, Loader!), reportsLoad, time);
        _sessions[session] = http.Connection.Id;
        try
        {
            await ServeAsync(call, session);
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
            _sessions.TryRemove(session, out _);
        }
    }

    /// <summary>Whether a connection has a discovery stream.</summary>
    internal bool Serves(string connection) => _sessions.Any(session => session.Value == connection);

    private async Task ServeAsync(GrpcCall call, AdsSession session)
    {
        var reading = call.ReadAsync();
        while (true)
        {
            for (; reading.IsCompleted; reading = call.ReadAsync())
            {
                if (await reading is not { } request)
                    return;
                session.Take(DiscoveryRequest.Parser.ParseFrom(request));
            }

            var (changed, known) = (state.Changed, session.Errors);
            foreach (var response in await session.NextAsync())
                await call.WriteAsync(response);
            foreach (var error in session.Errors.Except(known))
                log.LogWarning("The app cannot use {Resource}: {Reason}", error.Setting, DisplayText.Of(error.Reason, 1000));
            await Task.WhenAny(reading, changed, session.NeedsPolling ? Task.Delay(PollInterval, time) : changed);
        }
    }
}
