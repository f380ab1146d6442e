namespace Konsul.Mesh.Transport.Buffers;

/// <summary>Work in the <see cref="AdmissionQueue"/>. The queue calls it from any thread, and holds no lock meanwhile.</summary>
public abstract class Waiter
{
    protected Waiter() => Place = new(this);

    protected internal enum Outcome
    {
        Started,

        /// <summary>It lacks something other than memory. It keeps its place, and its flow rests until the next sample.</summary>
        NotYet,

        /// <summary>It has given up, and has told its client.</summary>
        Ended,
    }

    /// <summary>The bytes that may yet arrive for it, besides those that it holds.</summary>
    public int Unfilled { get; protected set; }

    internal LinkedListNode<Waiter> Place { get; }

    internal FairQueue.Flow Flow { get; set; } = null!;

    internal TimeSpan Since { get; set; }

    /// <summary>What refusing it would free. With 0 it is refused only by a timeout.</summary>
    internal int Bytes { get; set; }

    /// <param name="admission">It belongs to the waiter only if that starts.</param>
    /// <param name="stood">How long its flow has waited without moving.</param>
    protected internal abstract Outcome TryStart(Admission admission, TimeSpan stood);

    /// <summary>It has timed out, or there is no room for it to wait.</summary>
    protected internal abstract void Refuse();
}
