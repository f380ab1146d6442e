using System.Runtime.CompilerServices;

namespace Konsul.Mesh.Transport.Loops;

/// <summary>An awaitable that continues when the current loop can start another connection. Off a loop it continues at once.</summary>
public readonly struct BackgroundTurn : INotifyCompletion
{
    private readonly BackgroundQueue? _waitsIn;

    private BackgroundTurn(BackgroundQueue waitsIn) => _waitsIn = waitsIn;

    public bool IsCompleted => _waitsIn is null;

    public static BackgroundTurn ForConnection() =>
        EventLoop.Current?.Background is { } queue && !queue.TryStart(BackgroundQueue.ConnectionCost) ? new(queue) : default;

    public BackgroundTurn GetAwaiter() => this;

    public void OnCompleted(Action continuation) => _waitsIn!.Add(static c => ((Action)c!)(), continuation, BackgroundQueue.ConnectionCost);

    public void GetResult()
    {
        // Cannot fail: a loop that stops runs its background work first.
    }
}
