using Konsul.Mesh.Log;

namespace Konsul.Mesh.Server.Tests;

/// <summary>A log that rejects every proposal and whose role the test sets.</summary>
internal sealed class ManualRoleLog : IReplicatedLog
{
    public event Action<LogStatus>? LeadershipChanged;

    public LogStatus Status { get; set; } = new() { NodeId = "1", Role = LogRole.Follower };

    public Task Completion { get; } = new TaskCompletionSource().Task;

    /// <summary>Makes the exception with which a proposal fails.</summary>
    public Func<ReadOnlyMemory<byte>, Exception> Refuse { get; init; } = _ => new NotSupportedException();

    /// <summary>Every read barrier waits for this.</summary>
    public Task<ulong> Barrier { get; init; } = Task.FromResult(0UL);

    public void SetRole(LogRole role)
    {
        Status = Status with { Role = role, Term = Status.Term + 1 };
        LeadershipChanged?.Invoke(Status);
    }

    public ValueTask<Committed> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        throw Refuse(command);

    public ValueTask<ulong> ReadBarrierAsync(CancellationToken cancellationToken = default) => new(Barrier);

    public Task SnapshotAsync(CancellationToken cancellationToken = default) => throw new NotSupportedException();

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
