using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Listeners;

/// <summary>
/// The connections that a listener has accepted and does not serve yet, in one queue per flow. They have no buffers, and their sockets are
/// charged to the budget from here. Not thread-safe.
/// </summary>
internal sealed class ParkedConnections(BufferBudget buffers, TimeProvider time)
{
    /// <summary>Flows without connections are kept for what they have earned, until the table has doubled or has this many.</summary>
    private const int MinFlowsToPrune = 256;

    private readonly Dictionary<FlowKey, Flow> _flows = [];

    /// <summary>The flows that wait for memory. The first has the next turn.</summary>
    private readonly LinkedList<Flow> _rotation = [];

    /// <summary>The flows that wait for their clients' first bytes.</summary>
    private readonly LinkedList<Flow> _unheard = [];
    private int _pruneAt = MinFlowsToPrune;

    public bool IsEmpty => _rotation.Count + _unheard.Count == 0;

    public int WaitingFlowCount => _rotation.Count;

    /// <summary>The connections that wait for memory, and not for their clients.</summary>
    public int Waiting { get; private set; }

    /// <summary>What the kernel holds for all of them.</summary>
    public long Bytes { get; private set; }

    /// <summary>A copy of the flows that wait for memory, in the order of their turns.</summary>
    public Flow[] WaitingFlows() => [.. _rotation];

    /// <summary>A copy of all parked connections.</summary>
    public GatedConnection[] All() => [.. _rotation.Concat(_unheard).SelectMany(flow => flow.Queue)];

    public Flow FlowOf(FlowKey key)
    {
        if (!_flows.TryGetValue(key, out var flow))
        {
            Prune();
            _flows.Add(key, flow = new Flow(key, new ConnectionFlow(buffers, time)));
        }

        return flow;
    }

    /// <summary>The waiting flow that has the next turn. The one after that is then the last.</summary>
    public Flow TakeTurn()
    {
        var flow = _rotation.First!.Value;
        _rotation.RemoveFirst();
        _rotation.AddLast(flow.Turn);
        return flow;
    }

    /// <summary>The newest connection of the flow that has the most.</summary>
    public GatedConnection? NewestOfLargestFlow() => _rotation.Concat(_unheard).MaxBy(flow => flow.Queue.Count)?.Queue.Last!.Value;

    /// <returns>The bytes that it takes.</returns>
    public int Add(GatedConnection connection, Flow flow)
    {
        if (flow.Queue.Count == 0)
        {
            (flow.Key.IsUnheard ? _unheard : _rotation).AddLast(flow.Turn);
        }

        connection.Parked = new Place(flow, flow.Queue.AddLast(connection), time.GetTimestamp());
        connection.Client.SetParked(true);
        Waiting += flow.Key.IsUnheard ? 0 : 1;
        return Measure(connection);
    }

    /// <summary>Charges a parked connection for the data that it has received by now.</summary>
    /// <returns>The bytes by which it has grown.</returns>
    public int Measure(GatedConnection connection) =>
        Charge(connection.Parked!, BufferBudget.KernelSocketCost + connection.Client.UnreadMemory);

    /// <summary>Does nothing if it is not parked.</summary>
    public void Remove(GatedConnection connection)
    {
        if (connection.Parked is not { Flow: var flow } place)
        {
            return;
        }

        flow.Queue.Remove(place.Node);
        if (flow.Queue.Count == 0)
        {
            flow.Turn.List!.Remove(flow.Turn);
        }

        connection.Parked = null;
        connection.Client.SetParked(false);
        Waiting -= flow.Key.IsUnheard ? 0 : 1;
        Charge(place, 0);
    }

    private int Charge(Place place, int bytes)
    {
        var growth = bytes - place.Bytes;
        place.Bytes = bytes;
        Bytes += growth;
        buffers.AddParked(growth);
        return growth;
    }

    private void Prune()
    {
        if (_flows.Count < _pruneAt)
        {
            return;
        }

        foreach (var (key, flow) in _flows)
        {
            if (flow is { Queue.Count: 0, Overtaking.IsIdle: true })
            {
                _flows.Remove(key);
            }
        }

        _pruneAt = Math.Max(MinFlowsToPrune, 2 * _flows.Count);
    }

    internal sealed class Flow
    {
        public Flow(FlowKey key, ConnectionFlow overtaking) => (Key, Overtaking, Turn) = (key, overtaking, new LinkedListNode<Flow>(this));

        public FlowKey Key { get; }

        public ConnectionFlow Overtaking { get; }

        /// <summary>The oldest first.</summary>
        public LinkedList<GatedConnection> Queue { get; } = [];

        public LinkedListNode<Flow> Turn { get; }

        /// <summary>Timestamps of the first and last time in a row that its client lacked a share; null once it has one.</summary>
        public (long First, long Last)? LackedShare { get; set; }
    }

    /// <param name="Since">A timestamp.</param>
    internal sealed record Place(Flow Flow, LinkedListNode<GatedConnection> Node, long Since)
    {
        public int Bytes { get; set; }
    }
}
