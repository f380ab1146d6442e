namespace Konsul.Mesh.Proxy.Core.Management;

/// <summary>Lets one change of the listeners or the configuration run at a time. Traffic never takes it.</summary>
internal sealed class ConfigurationLock : IDisposable
{
    private readonly SemaphoreSlim _free = new(1);
    private volatile bool _isDraining;

    /// <summary>Whether the listeners have closed for good. It is set under the lock, so that no change can reopen them.</summary>
    public bool IsDraining
    {
        get => _isDraining;
        set => _isDraining = value;
    }

    /// <summary>Waits for the lock. Disposing the result releases it.</summary>
    public async ValueTask<Scope> EnterAsync(CancellationToken cancellation = default)
    {
        await _free.WaitAsync(cancellation);
        return new Scope(_free);
    }

    public void Dispose() => _free.Dispose();

    public readonly struct Scope(SemaphoreSlim free) : IDisposable
    {
        public void Dispose() => free.Release();
    }
}
