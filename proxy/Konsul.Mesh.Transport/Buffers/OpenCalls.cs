namespace Konsul.Mesh.Transport.Buffers;

/// <summary>
/// Finds the clients to refuse while memory is short: those that pile up calls to one destination. It counts only the calls that begin
/// beyond the first line, so it costs nothing before that, and a client's idle streams do not count against it. Thread-safe.
/// </summary>
public sealed class OpenCalls
{
    public const int MaxPerClient = 16;

    private readonly Lock _lock = new();
    private readonly Dictionary<(object Client, object? Destination), int> _counts = [];
    private long _refused;

    public long Refused => Interlocked.Read(ref _refused);

    /// <returns>To be disposed once, when the call ends; null if it is refused.</returns>
    public IDisposable? TryOpen(object client, object? destination)
    {
        var key = (client, destination);
        lock (_lock)
        {
            var open = _counts.GetValueOrDefault(key);
            if (open >= MaxPerClient)
            {
                Interlocked.Increment(ref _refused);
                return null;
            }

            _counts[key] = open + 1;
        }

        return new Call(this, key);
    }

    private void Close((object Client, object? Destination) key)
    {
        lock (_lock)
        {
            if (--_counts[key] == 0)
            {
                _counts.Remove(key);
            }
        }
    }

    private sealed class Call(OpenCalls owner, (object Client, object? Destination) key) : IDisposable
    {
        public void Dispose() => owner.Close(key);
    }
}
