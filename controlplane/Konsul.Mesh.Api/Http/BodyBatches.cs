using System.Collections;
using Konsul.Mesh.Api.Json;

namespace Konsul.Mesh.Api.Http;

/// <summary>Writes a <see cref="SteppedBody"/> into one buffer, a batch of steps at a time.</summary>
internal sealed class BodyBatches(SteppedBody body) : IDisposable
{
    private const int BatchBytes = 48 * 1024;

    private readonly PooledBuffer _buffer = new(0);
    private IEnumerator? _steps;

    public ReadOnlyMemory<byte> Current => _buffer.WrittenMemory;

    /// <summary>The memory that the current batch takes.</summary>
    public int Capacity => _buffer.Capacity;

    public bool IsLast { get; private set; }

    public void WriteNext()
    {
        _steps ??= body.Write(_buffer).GetEnumerator();
        do
        {
            IsLast = !_steps.MoveNext();
        }
        while (!IsLast && Current.Length < BatchBytes);
    }

    /// <summary>Frees the memory of the current batch.</summary>
    public void Drop() => _buffer.Clear();

    /// <summary>Frees it too, and makes the first batch the next.</summary>
    public void Rewind()
    {
        (_steps as IDisposable)?.Dispose();
        _steps = null;
        Drop();
    }

    public void Dispose()
    {
        Rewind();
        _buffer.Dispose();
    }
}
