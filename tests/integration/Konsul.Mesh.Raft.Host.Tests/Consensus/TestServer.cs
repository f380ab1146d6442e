using Konsul.Mesh.Log;
using Konsul.Mesh.Raft.Host.Consensus;
using Konsul.Mesh.Raft.Host.Files;
using Konsul.Mesh.Raft.Host.Snapshots;
using Konsul.Mesh.Raft.Host.Storage;
using Konsul.Mesh.TestKit;
using Microsoft.Extensions.Logging.Abstractions;

namespace Konsul.Mesh.Raft.Host.Tests.Consensus;

/// <summary>One member on a real directory, started and stopped at will.</summary>
internal sealed class TestServer(ulong id, string directory, ConfState founders, MemoryPeers network, int snapshotEvery) : IAsyncDisposable
{
    private RaftStorage? _storage;

    public ulong Id => id;

    public ConsensusLog Log { get; private set; } = null!;

    public RecordingMachine Machine { get; private set; } = null!;

    /// <summary>Set before the start, to have a disk that fails.</summary>
    public ILogFileSystem Files { get; set; } = new DiskFileSystem();

    /// <summary>Commands and reads wait for the next leader, however long a busy machine takes to elect it.</summary>
    public DriverTiming Timing { get; init; } = new() { NoQuorumTicks = 3000, MaxLeaderlessTicks = 3000 };

    /// <summary>Set before the start, to give the log another machine around <see cref="Machine"/>.</summary>
    public Func<RecordingMachine, IReplicatedStateMachine> Wrap { get; set; } = machine => machine;

    /// <summary>Set before the start.</summary>
    public Func<RaftStorageOptions, RaftStorageOptions> TuneStorage { get; set; } = options => options;

    public string Directory => directory;

    public RaftMetrics Metrics { get; } = new();

    public bool IsLeader => Log.Status.Role == LogRole.Leader;

    public void Start()
    {
        var options = new RaftStorageOptions { Directory = directory, SegmentBytes = 1024 * 1024, TrailingEntries = 8, OnSync = Metrics.Synced };
        options = TuneStorage(options);
        if (RaftStorage.ReadIdentity(directory) is null)
        {
            RaftStorage.Initialize(options, new RaftIdentity("test", id), founders, TimeProvider.System);
        }

        Machine = new RecordingMachine();
        _storage = RaftStorage.Open(options, TimeProvider.System, NullLogger.Instance, Files);
        Log = ConsensusLog.Start(
            new ConsensusLogOptions { Storage = options, Snapshots = new SnapshotSchedule { Entries = snapshotEvery, Growth = 0 }, Metrics = Metrics, Timing = Timing },
            _storage, Wrap(Machine), network.LinkOf(id), RandomSource.System(), TimeProvider.System, NullLogger.Instance);
        network.Join(this);
    }

    public async Task StopAsync()
    {
        network.Leave(id);
        await Log.DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (Log is not null)
        {
            await StopAsync();
        }

        Metrics.Dispose();
    }

    public SnapshotReader? OpenSnapshot() => _storage!.OpenSnapshot();

    /// <summary>As the transport's receiver does: chunks into a file, then the message.</summary>
    public bool Take(SnapshotReader snapshot, Message message)
    {
        try
        {
            using var receiver = _storage!.BeginReceive(new SnapshotOffer("test", snapshot.Saved));
            var preload = Log.Installer.BeginPreload(receiver);
            var chunk = new byte[64 * 1024];
            while (!receiver.IsFull)
            {
                var read = chunk.AsSpan(0, snapshot.Read(receiver.Offset, chunk));
                receiver.Write(receiver.Offset, read, Storage.StorageFixture.Crc(read));
                preload?.Arrived(receiver.Offset);
            }

            Log.Installer.Received(receiver.Complete(), preload);
            Log.OnMessage(message);
            return true;
        }
        catch (Exception e) when (e is SnapshotRefusedException or DiskFullException)
        {
            return false;
        }
    }
}
