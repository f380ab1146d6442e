using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;
using Konsul.Mesh.State.Events;
using Konsul.Mesh.State.Snapshots;
using Konsul.Mesh.State.Tables;
using Konsul.Mesh.State.Transactions;
using Konsul.Mesh.State.Usage;

namespace Konsul.Mesh.State;

/// <summary>
/// The replicated state machine. One thread at a time may call <see cref="Apply"/> and <see cref="Restore"/>; any number of threads read
/// <see cref="View"/> and arm watches, without locks on the state. Pure: the same commands give the same state and results everywhere.
/// </summary>
/// <param name="memory">By default the heap, without a limit.</param>
public sealed class StateStore(StateMemory? memory = null)
{
    private readonly WatchRegistry _watches = new();
    private readonly RowSum _sum = new();
    private readonly Lock _publishing = new();
    private StateView _view = new(StateView.Schema.Empty);

    /// <summary>Called on the applying thread after the new view is published and before watches fire; must return at once and not throw.</summary>
    public event Action<StateChange>? Changed;

    public StateMemory Memory { get; } = memory ?? StateMemory.Heap;

    public StateView View => Volatile.Read(ref _view);

    /// <summary>
    /// Like <see cref="View"/>, but waits until every watch has fired for the changes in it. Do not read it under a lock that a handler of
    /// <see cref="Changed"/> takes.
    /// </summary>
    public StateView AnnouncedView
    {
        get
        {
            lock (_publishing)
                return _view;
        }
    }

    /// <summary>How many watches have fired so far.</summary>
    public long Wakeups => _watches.Wakeups;

    /// <summary>How many watches are armed and not disposed.</summary>
    public int Waiting => _watches.Waiting;

    /// <summary>Arms a watch on any of the topics; read the view after this.</summary>
    public StateWatch Watch(params IEnumerable<Topic> topics) => _watches.Arm(topics);

    /// <summary>Fires the watches of a topic whose data lives outside the state.</summary>
    public void Touch(Topic topic) => _watches.Touch([topic]);

    /// <summary>Fires every watch.</summary>
    public void WakeAll() => _watches.TouchAll();

    /// <summary>
    /// Applies one command. Total: whatever the command holds, it succeeds or yields a failed result and leaves the content as it was.
    /// </summary>
    /// <exception cref="UnknownCommandException">Written by a newer program: this node must stop.</exception>
    /// <exception cref="StateTooLargeException">The state has outgrown <see cref="Memory"/>: this node must stop.</exception>
    public ApplyResult Apply(ulong index, ReadOnlyMemory<byte> command) =>
        Apply(index, command, static bytes => CommandCodec.Decode(bytes.Span));

    /// <summary>The same for a store that is not replicated, whose commands need not pass through their encoding.</summary>
    public ApplyResult ApplyDecoded(ulong index, Command command) => Apply(index, command, static decoded => decoded);

    private ApplyResult Apply<T>(ulong index, T command, Func<T, Command> decode)
    {
        var before = View;
        var draft = new StateDraft(before.Tables, index, Memory);
        ApplyResult result;
        try
        {
            result = Apply(draft, decode(command));
        }
        catch (MalformedCommandException e)
        {
            result = ApplyResult.Fail(ApplyFailure.Invalid, e.Message);
        }
        catch (Exception e) when (IsIncomplete(e))
        {
            result = Incomplete(e);
        }

        if (!result.Success)
        {
            draft = new StateDraft(before.Tables, index);
        }

        StateView.Schema.Summarize(draft.Basis, draft.Tables, _sum);
        var size = draft.Tables.Usage.Total;
        if (size > before.Usage.Total && !Memory.Fits(size))
        {
            throw new StateTooLargeException(size);
        }

        Publish(before, new(draft.Tables), draft.Topics, draft.Restored);
        return result with { Index = draft.Index, Changed = draft.Changed };
    }

    /// <summary>Replaces everything by the content of a snapshot and wakes every watch. On an exception nothing has changed.</summary>
    /// <exception cref="SnapshotDamagedException">Names the offset.</exception>
    public void Restore(Stream snapshot) => Restore(ReadSnapshot(snapshot, Memory));

    /// <summary>Replaces everything by a view from <see cref="ReadSnapshot"/>, and wakes every watch.</summary>
    public void Restore(StateView view) => Publish(View, view, [], restored: true);

    /// <summary>May run on any thread while commands are applied.</summary>
    /// <exception cref="SnapshotDamagedException">Names the offset.</exception>
    /// <exception cref="StateTooLargeException">The state does not fit into <paramref name="memory"/>.</exception>
    public static StateView ReadSnapshot(Stream snapshot, StateMemory? memory = null) =>
        new(SnapshotReader.Read(StateView.Schema, snapshot, memory ?? StateMemory.Heap));

    /// <summary>Writes a view; may run on any thread while commands are applied.</summary>
    public static void WriteSnapshot(StateView view, Stream destination) => StateView.Schema.WriteSnapshot(view.Tables, destination);

    /// <summary>Runs a read-only transaction against a view, bypassing the log.</summary>
    public static ApplyResult Read(StateView view, Transaction transaction) =>
        transaction.Operations.All(o => o.IsRead)
            ? TransactionCommands.Apply(new StateDraft(view.Tables, view.Index - view.IndexOffset), transaction)
            : throw new ArgumentException("The transaction is not read-only.", nameof(transaction));

    /// <summary>The view that commands would lead to, or the result of the first that would fail. Nothing is stored.</summary>
    public static (StateView? View, ApplyResult Result) Preview(StateView view, IEnumerable<Command> commands)
    {
        var draft = new StateDraft(view.Tables, view.Index - view.IndexOffset + 1);
        var result = Apply(draft, new Batch { Commands = [.. commands] });
        return (result.Success ? new StateView(draft.Tables) : null, result);
    }

    /// <inheritdoc cref="Preview(StateView, IEnumerable{Command})"/>
    public static (StateView? View, ApplyResult Result) Preview(StateView view, ChangeSet changes)
    {
        var draft = new StateDraft(view.Tables, view.Index - view.IndexOffset + 1);
        var result = ConfigCommands.Apply(draft, changes);
        return (result.Success ? new StateView(draft.Tables) : null, result);
    }

    /// <summary>What a command would do in this view. A deletion is taken to add nothing.</summary>
    /// <returns>The result only if the command would fail or change nothing.</returns>
    public static (ApplyResult? Result, Growth Growth) Evaluate(StateView view, Command command)
    {
        var draft = new StateDraft(view.Tables, view.Index - view.IndexOffset + 1);
        try
        {
            var result = Apply(draft, command);
            if (!result.Success || draft.IsSameAs(view.Tables))
            {
                return (result with { Index = view.Index }, default);
            }
        }
        catch (Exception e) when (IsIncomplete(e))
        {
            return (Incomplete(e), default);
        }

        if (command.Priority() == WritePriority.Deletion)
        {
            return default;
        }

        var sum = new RowSum(isHashing: false);
        StateView.Schema.SumChanges(draft.Basis, draft.Tables, sum);
        return (null, Growth.Of(sum.Changes));
    }

    /// <summary>A command with absent members throws the same on every node.</summary>
    private static bool IsIncomplete(Exception e) => e is NullReferenceException or InvalidOperationException or ArgumentException;

    private static ApplyResult Incomplete(Exception e) =>
        ApplyResult.Fail(ApplyFailure.Invalid, $"The command is incomplete: {e.GetType().Name}.");

    private void Publish(StateView before, StateView after, IReadOnlyCollection<Topic> topics, bool restored)
    {
        using var publishing = _publishing.EnterScope();
        Volatile.Write(ref _view, after);
        if (!restored && topics.Count == 0)
        {
            return;
        }

        Changed?.Invoke(new StateChange(before, after, topics, restored));
        if (restored)
        {
            _watches.TouchAll();
        }
        else
        {
            _watches.Touch(topics);
        }
    }

    private static ApplyResult Apply(StateDraft draft, Command command) =>
        command is Batch batch ? Apply(draft, batch) : StateView.Schema.TypeOf(command).Apply(draft, command);

    private static ApplyResult Apply(StateDraft draft, Batch batch)
    {
        var last = new ApplyResult();
        var ports = new List<AssignedPort>();
        for (var i = 0; i < batch.Commands.Length; i++)
        {
            last = Apply(draft, batch.Commands[i]);
            if (!last.Success)
            {
                return last with { FailedCommand = i };
            }

            if (!last.CasHeld)
            {
                var lost = ApplyResult.Fail(ApplyFailure.Conflict, "The CAS index does not match the entry's current index.");
                return lost with { CasHeld = false, FailedCommand = i };
            }

            ports.AddRange(last.Ports);
        }

        return last with { Ports = [.. ports] };
    }
}
