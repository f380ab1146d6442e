namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;

/// <summary>A connection of the test's client or app. It reads all the time, and queues its writes.</summary>
internal abstract class TestConnection(Stream stream)
{
    private readonly Lock _lock = new();
    private Task _writing = Task.CompletedTask;

    /// <summary>False once the test has closed it or the peer has announced that it will.</summary>
    public bool IsReusable { get; protected set; } = true;

    protected Stream Stream => stream;

    /// <summary>Starts a request, as a client.</summary>
    public abstract Exchange Open();

    /// <summary>Reads until the connection ends, and then fails its exchanges.</summary>
    public abstract Task RunAsync();

    public void Post(byte[] bytes) => Enqueue(() => stream.WriteAsync(bytes));

    public void Close()
    {
        IsReusable = false;
        Enqueue(stream.DisposeAsync);
    }

    private static async Task ContinueAsync(Task previous, Func<ValueTask> next)
    {
        await previous;
        try
        {
            await next();
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            // The reader reports it.
        }
    }

    private void Enqueue(Func<ValueTask> operation)
    {
        lock (_lock)
        {
            _writing = ContinueAsync(_writing, operation);
        }
    }
}
