namespace Konsul.Mesh.Transport.Buffers;

/// <summary>Work that has been admitted. Either dispose it once, or call <see cref="Settle"/> once and dispose its lead.</summary>
public readonly record struct Admission : IDisposable
{
    private readonly AdmissionQueue _queue;
    private readonly Work _work;

    internal Admission(AdmissionQueue queue, Work work, IDisposable? lead) => (_queue, _work, Lead) = (queue, work, lead);

    /// <summary>Counts the work against its flow for as long as it is ahead of the queue. Null unless it has overtaken.</summary>
    public IDisposable? Lead { get; }

    /// <summary>Releases what was set aside for the work, because that has ended or its real usage shows.</summary>
    public void Settle() => _queue.Settle(_work);

    public void Dispose()
    {
        Settle();
        Lead?.Dispose();
    }
}
