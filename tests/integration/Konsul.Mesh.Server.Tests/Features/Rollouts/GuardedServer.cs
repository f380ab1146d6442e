using System.Text.Json;
using Konsul.Mesh.Server.Tests.Features.Acl;
using Konsul.Mesh.Server.Tests.Features.Traffic;
using Konsul.Mesh.Server.Tests.Functional;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Cluster;
using Konsul.Mesh.State.Rollouts;
using Konsul.Mesh.TestKit;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Tests.Features.Rollouts;

/// <summary>
/// A default-deny server on a manual clock, whose traffic the test reports. web may call api, which has the subsets v1 and v2.
/// </summary>
public abstract class GuardedServer : IAsyncLifetime
{
    protected const string Router = "{'Kind':'service-router','Name':'api','Routes':[{'Destination':{'NumRetries':1}}]}";

    private readonly ManualTimeProvider _time = new();
    private readonly TemporaryFolder _folder = new();
    private readonly Dictionary<string, ulong> _sequences = [];
    private string _id = "";

    protected AclServer Acl { get; } = new();

    protected ManualTimeProvider Time => _time;

    protected StateView View => Acl.Server.Server.State;

    protected Rollout Current => View.Rollouts.Find(_id)!;

    public async ValueTask InitializeAsync()
    {
        await StartServerAsync();
        foreach (var version in new[] { "v1", "v2" })
        {
            await MustAsync("PUT /v1/catalog/register", $$"""
                {'Node':'{{version}}','Address':'127.0.0.1',
                 'Service':{'Service':'api','Port':1,'Tags':['{{version}}'],'Connect':{'Native':true} } }
                """);
        }

        await WriteAsync("{'Kind':'proxy-defaults','Name':'global','Config':{'protocol':'http'}}");
        await WriteAsync(Intentions("{'Name':'web','Action':'allow'}"));
        await WriteAsync("""
            {'Kind':'service-resolver','Name':'api','DefaultSubset':'v1','Subsets':{
             'v1':{'Filter':'v1 in Service.Tags'},'v2':{'Filter':'v2 in Service.Tags'},'v3':{'Filter':'v3 in Service.Tags'}}}
            """);
    }

    public async ValueTask DisposeAsync()
    {
        await Acl.DisposeAsync();
        _folder.Dispose();
        GC.SuppressFinalize(this);
    }

    protected static string Intentions(string sources) => $"{{'Kind':'service-intentions','Name':'api','Sources':[{sources}]}}";

    protected static EdgeReport Calls(string from = "web", string to = "api", ulong count = 250, ulong errors = 0, ulong denied = 0) =>
        new(Reports.Sent(from, to, count)) { Errors = errors, Denied = denied, Latency = { count } };

    protected async Task RestartAsync()
    {
        await Acl.DisposeAsync();
        await StartServerAsync();
    }

    /// <returns>The status and the body.</returns>
    protected async Task<string> SendAsync(string request, string? body = null, string token = AclServer.Root)
    {
        var reply = await Acl.AsAsync(token, request.Split(' ')[0], request.Split(' ')[1], body?.Replace('\'', '"'));
        return $"{(int)reply.Status} {reply.Text}";
    }

    protected async Task<JsonElement> MustAsync(string request, string? body = null) =>
        (await Acl.MustAsync(request.Split(' ')[0], request.Split(' ')[1], body?.Replace('\'', '"'))).Json;

    protected Task WriteAsync(string entry) => MustAsync("PUT /v1/config", entry);

    protected async Task StartAsync(string members) => _id = (await MustAsync("POST /v1/mesh/rollouts", $"{{{members}}}")).Text("ID");

    protected Task GuardAsync(params string[] entries) => StartAsync($"'Entries':[{string.Join(',', entries)}]");

    /// <summary>Lets report intervals pass with these calls in each.</summary>
    protected async Task PassAsync(int seconds, params EdgeReport[] edges)
    {
        for (var i = 0; i < seconds; i += 5)
        {
            _time.Advance(TimeSpan.FromSeconds(5));
            foreach (var own in edges.GroupBy(edge => edge.Inbound ? edge.Destination : edge.Source))
                Acl.Server.Server.Traffic.Report(own.Key, _sequences[own.Key] = _sequences.GetValueOrDefault(own.Key) + 1, own);
            await Acl.Server.Server.Rollouts.RunOnceAsync(default);
        }
    }

    /// <summary>Reports what the app on a node has received in the last interval, as the .NET library does.</summary>
    protected void ReportReceived(string node, params EdgeReport[] edges)
    {
        var sequence = _sequences[$"on {node}"] = _sequences.GetValueOrDefault($"on {node}") + 1;
        var interval = new TrafficInterval { Run = 1, Sequence = sequence, DurationMs = 5000, IncludesOutcomes = true, Edges = { edges } };
        Acl.Server.Server.Traffic.Record(node, "api", "api", new ProxyReport { Intervals = { interval } });
    }

    /// <summary>Lets time pass with these calls in each report of 20 s.</summary>
    protected async Task PassInLongReportsAsync(int seconds, params EdgeReport[] sent)
    {
        for (var i = 0; i < seconds; i += 20)
        {
            await PassAsync(20);
            foreach (var edge in sent)
            {
                var sequence = _sequences[edge.Source] = _sequences.GetValueOrDefault(edge.Source) + 1;
                var interval = new TrafficInterval { Run = 1, Sequence = sequence, DurationMs = 20_000, NextDurationMs = 20_000 };
                interval.IncludesOutcomes = true;
                interval.Edges.Add(edge);
                var report = new ProxyReport { Intervals = { interval } };
                Acl.Server.Server.Traffic.Record("node-1", $"{edge.Source}-sidecar-proxy", edge.Source, report);
            }
        }
    }

    private async Task StartServerAsync()
    {
        Acl.Server = await TestServer.StartAsync(_time, directory: _folder.File("data"), change: s => s with
        {
            ManagementToken = AclServer.Root,
            DefaultIntention = Model.Intentions.IntentionAction.Deny,
        });
        await Acl.Server.Server.Rollouts.RunOnceAsync(default);
    }
}
