using System.Collections.Concurrent;
using Konsul.Mesh.TestKit.Neighbors;

namespace Konsul.Mesh.EndToEnd.Tests.Workloads;

/// <summary>Sends one <see cref="Workload"/>, beside a client that makes small calls of the same protocol on new connections.</summary>
internal sealed class WorkloadRun
{
    public const string SmallCall = "small call beside it";

    private const string Call = "call";
    private const int GentleBatch = 10;
    private const int Waves = 3;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan SmallCallInterval = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<string, int> _failures = [];
    private readonly ConcurrentDictionary<string, TimeSpan> _slowest = new() { [SmallCall] = TimeSpan.Zero };
    private readonly Workload _workload;
    private readonly Func<WorkloadClient> _createClient;

    private WorkloadRun(Workload workload, NeighborPorts ports, bool hasTls)
    {
        _workload = workload;
        _createClient = () => new WorkloadClient(workload, ports, hasTls);
    }

    public static async Task<WorkloadResult> RunAsync(Workload workload, NeighborPorts ports, bool hasTls)
    {
        var run = new WorkloadRun(workload, ports, hasTls);
        var sending = run.SendAsync();
        await run.CallBesideAsync(sending);
        await sending;
        string[] lost = [.. run._failures.Select(failure => $"{failure.Value} x {failure.Key}").Order()];
        return new WorkloadResult(lost, run._slowest[Call], run._slowest[SmallCall]);
    }

    private async Task SendAsync()
    {
        if (_workload.Arrival == Arrival.Reconnect)
        {
            await WithClientsAsync(ConnectGentlyAsync);
        }

        for (var wave = 0; wave < (_workload.Arrival == Arrival.Waves ? Waves : 1); wave++)
        {
            await WithClientsAsync(async clients =>
            {
                await (_workload.Arrival == Arrival.Wake ? ConnectGentlyAsync(clients) : Task.CompletedTask);
                await CallAllAsync(clients);
            });
        }
    }

    private async Task WithClientsAsync(Func<WorkloadClient[], Task> use)
    {
        var clients = Enumerable.Range(0, _workload.Clients).Select(_ => _createClient()).ToArray();
        await use(clients);
        Array.ForEach(clients, client => client.Dispose());
    }

    private async Task ConnectGentlyAsync(WorkloadClient[] clients)
    {
        using var patience = new CancellationTokenSource(Patience);
        foreach (var batch in clients.Chunk(GentleBatch))
        {
            await Task.WhenAll(batch.Select(client => RecordAsync("first call", () => client.SmallCallAsync(patience.Token))));
        }
    }

    private async Task CallAllAsync(WorkloadClient[] clients)
    {
        using var patience = new CancellationTokenSource(Patience);
        var calls = clients.SelectMany(client => Enumerable.Repeat(client, _workload.CallsPerClient)).ToArray();

        // A call that fails counts as open, so that the streams do not wait for it.
        var opened = calls.Select(_ => new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).ToArray();
        var allOpen = Task.WhenAll(opened.Select(open => open.Task));
        await Task.WhenAll(calls.Select(async (client, i) =>
        {
            var due = _workload.Arrival == Arrival.Steady ? (double)_workload.SteadySeconds * i / calls.Length : 0;
            var appMilliseconds = _workload.AppMillisecondsAt?.Invoke(due) ?? _workload.AppMilliseconds;
            await Task.Delay(TimeSpan.FromSeconds(due));
            await RecordAsync(Call, () => client.CallAsync(appMilliseconds, OnOpen, patience.Token));
            opened[i].TrySetResult();

            Task OnOpen()
            {
                opened[i].SetResult();
                return allOpen;
            }
        }));
    }

    private async Task CallBesideAsync(Task sending)
    {
        while (!sending.IsCompleted)
        {
            using var patience = new CancellationTokenSource(Patience);
            using var client = _createClient();
            await RecordAsync(SmallCall, () => client.SmallCallAsync(patience.Token));
            await Record.ExceptionAsync(() => sending.WaitAsync(SmallCallInterval));
        }
    }

    private async Task RecordAsync(string what, Func<Task> call)
    {
        var start = TimeProvider.System.GetTimestamp();
        if (await Record.ExceptionAsync(call) is { } failure)
        {
            _failures.AddOrUpdate($"{what}: {failure.GetBaseException().Message}", 1, (_, count) => count + 1);
        }

        var duration = TimeProvider.System.GetElapsedTime(start);
        _slowest.AddOrUpdate(what, duration, (_, slowest) => slowest > duration ? slowest : duration);
    }
}
