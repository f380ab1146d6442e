using System.Diagnostics;
using Konsul.Mesh.EndToEnd.Tests.Soak;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

/// <summary>Carries out replacements on a <see cref="ReplacedMesh"/> under steady calls and writes, and collects what goes wrong.</summary>
internal sealed class Replacer : IAsyncDisposable
{
    /// <summary>A third of the default drain timeout, which a program reaches only if others stay connected to it.</summary>
    private static readonly TimeSpan DrainLimit = TimeSpan.FromSeconds(10);

    /// <summary>For all datacenters to learn of a successor, and for late failures to show.</summary>
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(3);

    private readonly CancellationTokenSource _stop = new();
    private readonly SoakRun _run;
    private readonly string _name;
    private readonly SteadyCalls _calls;
    private Invariant[] _invariants = [];
    private Task _load = Task.CompletedTask;
    private TimeSpan _longestDrain;
    private int _rounds;

    private Replacer(ReplacedMesh mesh, SoakRun run, string name) => (Mesh, _run, _name, _calls) = (mesh, run, name, new SteadyCalls(mesh));

    public ReplacedMesh Mesh { get; }

    public string Summary => $"{_rounds} replacements, longest drain {_longestDrain.TotalSeconds:0.0} s; "
        + string.Join("; ", _invariants.Select(invariant => invariant.Summary));

    /// <param name="name">Of the folder for the programs' logs.</param>
    public static async Task<Replacer> CreateAsync(SoakRun run, string name, bool isPeered) =>
        new(await ReplacedMesh.CreateAsync(isPeered), run, name);

    public async Task StartAsync()
    {
        await Mesh.StartAsync();
        await _calls.UntilAllSucceedAsync();
        await Task.Delay(Aftermath);
        _invariants = [_calls, .. ReplacedMesh.Datacenters.Select(datacenter => new SteadyWrites(Mesh, datacenter))];
        _load = Task.WhenAll(_invariants.Select(invariant => Task.Run(() => invariant.RunAsync(_stop.Token))));
        await JudgeAsync("the start");
    }

    /// <summary>Replaces the oldest machine of its kind, which callers have had the most time to connect to.</summary>
    public async Task ReplaceAsync(Replacement replacement)
    {
        var old = Mesh.All(replacement.Role, replacement.Datacenter)[0];
        var round = $"round {++_rounds} of {replacement} ({old})";
        _run.Log(round);
        if (replacement.Successor == Successor.StartedBefore)
        {
            await StartNewAsync(old);
            await Task.Delay(Aftermath);
        }

        var disk = Mesh.Hosts.PathOf(MachineCommands.DataOf(old));
        if (replacement.Successor == Successor.EarlierDisk)
        {
            await DiskCopy.TakeAsync(old.Programs[Machine.Server], disk);
        }

        await StopAsync(old, replacement, round);
        await StartSuccessorAsync(old, replacement, disk);
        await Mesh.UntilServersSettleAsync(old.Datacenter);
        await JudgeAsync(round);
    }

    public async Task StartNewAsync(Machine like)
    {
        await Mesh.StartAsync(Mesh.Create(like.Role, like.Datacenter));
        await Mesh.UntilServersSettleAsync(like.Datacenter);
    }

    public async Task JudgeAsync(string round)
    {
        await Task.Delay(Aftermath);
        await _run.CollectAsync(_invariants, round);
        foreach (var program in Mesh.Machines.SelectMany(machine => machine.Programs.Values))
        {
            program.ThrowIfEnded();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _load;
        Mesh.SaveLogs(_name);
        await Mesh.DisposeAsync();
        _calls.Dispose();
        _stop.Dispose();
    }

    private async Task StopAsync(Machine old, Replacement replacement, string round)
    {
        var units = replacement.Units.Length > 0 ? replacement.Units : old.Units;
        Mesh.Withdraw(old);
        if (replacement.IsAbrupt)
        {
            var carriesCalls = units is not ([Machine.Server] or [Machine.Agent]);
            await (carriesCalls ? _calls.ExcuseAsync(old, KillAsync) : KillAsync());
            return;
        }

        foreach (var unit in units.Reverse())
        {
            var started = Stopwatch.GetTimestamp();
            await old.StopAsync(unit, Signal.Terminate);
            var drain = Stopwatch.GetElapsedTime(started);
            _longestDrain = drain > _longestDrain ? drain : _longestDrain;
            if (drain > DrainLimit)
            {
                _run.Violate(round, $"the {unit} drained for {drain.TotalSeconds:0.0} s");
            }
        }

        Task KillAsync() => Task.WhenAll(units.Select(unit => old.StopAsync(unit, Signal.Kill)));
    }

    private async Task StartSuccessorAsync(Machine old, Replacement replacement, string disk)
    {
        switch (replacement.Successor)
        {
            case Successor.StartedBefore:
                Mesh.Release(old);
                return;
            case Successor.StartedAfter:
                Mesh.Release(old);
                await StartNewAsync(old);
                return;
            case Successor.EmptyDisk:
                Directory.Delete(disk, recursive: true);
                break;
            case Successor.EarlierDisk:
                DiskCopy.Restore(disk);
                break;
        }

        await Mesh.StartAsync(old, replacement.Units);
    }
}
