using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Hosting.Admin;
using Konsul.Mesh.Model.Acl;
using Konsul.Mesh.Telemetry.Logging;
using Konsul.Mesh.Telemetry.Metrics;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Api.Features.Monitoring;

/// <summary><c>/v1/agent/metrics</c>, as JSON or for Prometheus, once or as a stream, and <c>/v1/agent/monitor</c>, the log as it is written.</summary>
public sealed class TelemetryEndpoints(MetricRegistry registry, LoggingSetup logging, string ownNode, TimeProvider time, CancellationToken draining) : IEndpoints
{
    /// <summary>Matches Consul's metrics interval.</summary>
    private static readonly TimeSpan StreamEvery = TimeSpan.FromSeconds(10);

    private readonly MetricsHandler _prometheus = new(registry);

    public IEnumerable<ApiRoute> Routes =>
    [
        new ApiRoute("/v1/agent/metrics") { ServesWhileStarting = true }.Get(RouteRule.Read(AclResource.Agent, ownNode), MetricsAsync),
        new ApiRoute("/v1/agent/metrics/stream") { ServesWhileStarting = true }
            .Get(RouteRule.Read(AclResource.Agent, ownNode), StreamAsync),
        new ApiRoute("/v1/agent/monitor") { ServesWhileStarting = true }.Get(RouteRule.Read(AclResource.Agent, ownNode), MonitorAsync),
    ];

    private Task MetricsAsync(ApiContext context) => WantsPrometheus(context)
        ? _prometheus.HandleAsync(context.Http)
        : context.JsonAsync(w => MetricsResponse.Write(w, registry.Read(), time.GetUtcNow()));

    /// <summary>Prometheus names its format in Accept. Browsers accept anything and get JSON.</summary>
    private static bool WantsPrometheus(ApiContext context)
    {
        var accept = context.Http.Request.Headers.Accept.ToString();
        return context.Query.Value("format") == "prometheus" || accept.Contains("application/openmetrics-text", StringComparison.OrdinalIgnoreCase)
            || accept.Contains("version=0.0.4", StringComparison.OrdinalIgnoreCase);
    }

    private async Task StreamAsync(ApiContext context)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.Aborted, draining);
        context.Http.Response.ContentType = "application/json";
        await UntilStoppedAsync(async () =>
        {
            while (true)
            {
                context.Access.Renew();
                await using (var writer = new Utf8JsonWriter(context.Http.Response.BodyWriter, JsonOutput.Compact))
                    MetricsResponse.Write(writer, registry.Read(), time.GetUtcNow());
                await context.Http.Response.BodyWriter.WriteAsync("\n"u8.ToArray(), stop.Token);
                await Task.Delay(StreamEvery, time, stop.Token);
            }
        }, stop.Token);
    }

    private async Task MonitorAsync(ApiContext context)
    {
        var word = context.Query.Value("loglevel");
        var level = LogLevel.Information;
        if (word.Length > 0 && !LogLevels.TryParse(word, out level))
            throw ApiException.BadRequest($"Unknown log level: {JsonValues.Shown(word)}");
        using var follower = logging.Follow(level, context.Query.Has("logjson") ? LogFormat.Json : LogFormat.Text);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(context.Aborted, draining);
        context.Http.Response.ContentType = "text/plain; charset=utf-8";

        // Flush the headers, so that the client knows the stream is open even if the log is quiet.
        await context.Http.Response.Body.FlushAsync(stop.Token);
        await UntilStoppedAsync(async () =>
        {
            await foreach (var line in follower.Lines.ReadAllAsync(stop.Token))
            {
                // End the stream if the token has lost access.
                context.Access.Renew();
                await context.Http.Response.BodyWriter.WriteAsync(line, stop.Token);
            }
        }, stop.Token);
    }

    private static async Task UntilStoppedAsync(Func<Task> write, CancellationToken stop)
    {
        try
        {
            await write();
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The client disconnected or the server is draining.
        }
    }
}
