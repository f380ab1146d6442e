namespace Konsul.Mesh.Transport.Buffers;

/// <summary>Waiters by client and flow, which decides whose turn it is and who loses. Not thread-safe.</summary>
/// <remarks>
/// Clients take turns by the cost of their work, with deficit round robin as in FQ-CoDel (RFC 8290). The flows of one client share its
/// turns, so a client gains nothing by inventing routes. A flow exists only while something waits in it or has overtaken from it.
/// </remarks>
internal sealed class FairQueue
{
    /// <summary>What a client may start in each round, in bytes of cost.</summary>
    public const int Quantum = 128 * 1024;

    private readonly Dictionary<object, Client> _clients = [];
    private readonly LinkedList<Client> _turns = [];

    /// <summary>Those that wait for memory, and not for their clients. Any thread may read it.</summary>
    public int Count { get; private set; }

    /// <summary>What all waiters hold.</summary>
    public long Bytes { get; private set; }

    /// <summary>The flows that wait for memory.</summary>
    public IEnumerable<Flow> WaitingFlows => _turns.SelectMany(client => client.Turns);

    /// <summary>Finds or adds a flow, and keeps it until <see cref="Release"/>.</summary>
    public Flow Use(object clientKey, object? name, Work work)
    {
        if (!_clients.TryGetValue(clientKey, out var client))
        {
            _clients.Add(clientKey, client = new Client(clientKey));
        }

        if (!client.Flows.TryGetValue((name, work), out var flow))
        {
            client.Flows.Add((name, work), flow = new Flow(client, name, work));
        }

        flow.Users++;
        return flow;
    }

    public void Release(Flow flow)
    {
        if (--flow.Users > 0)
        {
            return;
        }

        flow.Client.Flows.Remove((flow.Name, flow.Work));
        if (flow.Client.Flows.Count == 0)
        {
            _clients.Remove(flow.Client.Key);
        }
    }

    public void Add(Waiter waiter, bool isFirst)
    {
        var flow = waiter.Flow;
        if (isFirst)
        {
            flow.Waiters.AddFirst(waiter.Place);
        }
        else
        {
            flow.Waiters.AddLast(waiter.Place);
        }

        OnChanged(flow, waiters: 1, waiter.Bytes);
    }

    /// <returns>False if it is not in the queue.</returns>
    public bool Remove(Waiter waiter)
    {
        if (waiter.Place.List is not { } waiters)
        {
            return false;
        }

        waiters.Remove(waiter.Place);
        OnChanged(waiter.Flow, waiters: -1, -waiter.Bytes);
        return true;
    }

    public void Resize(Waiter waiter, int bytes)
    {
        if (waiter.Place.List is not null)
        {
            OnChanged(waiter.Flow, waiters: 0, bytes - waiter.Bytes);
            waiter.Bytes = bytes;
        }
    }

    /// <summary>The flow whose oldest waiter is next. Something must wait for memory.</summary>
    public Flow TakeTurn()
    {
        while (true)
        {
            var client = _turns.First!.Value;
            var flow = client.Turns.First!.Value;
            if (client.Deficit >= flow.Work.Cost)
            {
                client.Deficit -= flow.Work.Cost;
                Rotate(client.Turns);
                return flow;
            }

            client.Deficit += Quantum;
            Rotate(_turns);
        }
    }

    /// <summary>
    /// The newest waiter in the largest flow of the largest client. Of connections that have sent nothing it is the oldest, because the
    /// newest may be a small call whose request is about to arrive. Some waiter must hold memory.
    /// </summary>
    public Waiter NextToRefuse()
    {
        var client = _clients.Values.MaxBy(each => each.Bytes)!;
        var flow = client.Flows.Values.MaxBy(each => each.Bytes)!;
        return (flow.Work == Work.Unheard ? flow.Waiters.First : flow.Waiters.Last)!.Value;
    }

    private static void Rotate<T>(LinkedList<T> turns)
    {
        var first = turns.First!;
        turns.Remove(first);
        turns.AddLast(first);
    }

    private static void SetMember<T>(LinkedList<T> turns, LinkedListNode<T> node, bool isMember)
    {
        if (isMember && node.List is null)
        {
            turns.AddLast(node);
        }
        else if (!isMember && node.List is not null)
        {
            turns.Remove(node);
        }
    }

    private void OnChanged(Flow flow, int waiters, int bytes)
    {
        var client = flow.Client;
        flow.Bytes += bytes;
        client.Bytes += bytes;
        Bytes += bytes;
        if (flow.Work != Work.Unheard)
        {
            Count += waiters;
            SetMember(client.Turns, flow.Turn, flow.Waiters.Count > 0);
            SetMember(_turns, client.Turn, client.Turns.Count > 0);
        }
    }

    internal sealed class Client
    {
        public Client(object key) => (Key, Turn) = (key, new(this));

        public object Key { get; }

        public LinkedListNode<Client> Turn { get; }

        public Dictionary<(object? Name, Work Work), Flow> Flows { get; } = [];

        /// <summary>Its flows that wait for memory.</summary>
        public LinkedList<Flow> Turns { get; } = [];

        /// <summary>The cost that it may start before its turn ends.</summary>
        public int Deficit { get; set; }

        public long Bytes { get; set; }

        /// <summary>Its flows that have work ahead of the queue.</summary>
        public int LeadingFlows { get; set; }
    }

    internal sealed class Flow
    {
        public Flow(Client client, object? name, Work work) => (Client, Name, Work, Turn) = (client, name, work, new(this));

        public Client Client { get; }

        public object? Name { get; }

        public Work Work { get; }

        public LinkedListNode<Flow> Turn { get; }

        /// <summary>The oldest first.</summary>
        public LinkedList<Waiter> Waiters { get; } = [];

        public int Users { get; set; }

        public long Bytes { get; set; }

        /// <summary>Its work in progress that has overtaken the queue.</summary>
        public int Leads { get; private set; }

        /// <summary>When it began to wait, or its oldest waiter last started.</summary>
        public TimeSpan MovedAt { get; set; }

        /// <summary>The theoretical arrival time of GCRA, for the newcomers that pass its own waiters.</summary>
        public TimeSpan NextArrival { get; set; }

        /// <inheritdoc cref="Waiter.Outcome.NotYet"/>
        public bool IsResting { get; set; }

        public void AddLeads(int count)
        {
            Client.LeadingFlows += Math.Sign(Leads + count) - Math.Sign(Leads);
            Leads += count;
        }
    }
}
