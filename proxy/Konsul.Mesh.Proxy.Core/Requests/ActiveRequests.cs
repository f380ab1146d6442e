using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.Requests;

/// <summary>
/// The in-flight requests of one connection. Kestrel reuses a stream as soon as its request has left, so leaving waits for an abort that
/// has already begun.
/// </summary>
internal sealed class ActiveRequests
{
    private readonly Lock _lock = new();
    private readonly List<IActiveRequest> _running = [];

    public int Count
    {
        get
        {
            lock (_lock)
            {
                return _running.Count;
            }
        }
    }

    public void Enter(IActiveRequest request)
    {
        lock (_lock)
        {
            request.Slot = _running.Count;
            _running.Add(request);
        }
    }

    public void Leave(IActiveRequest request)
    {
        lock (_lock)
        {
            var last = _running[^1];
            _running[request.Slot] = last;
            last.Slot = request.Slot;
            _running.RemoveAt(_running.Count - 1);
        }
    }

    /// <summary>In one step, so that a changed intention or a traffic report finds exactly one of the two.</summary>
    public void Replace(IActiveRequest request, IActiveRequest successor)
    {
        lock (_lock)
        {
            successor.Slot = request.Slot;
            successor.IsOverdue = request.IsOverdue;
            _running[request.Slot] = successor;
        }
    }

    public IActiveRequest[] Snapshot()
    {
        lock (_lock)
        {
            return [.. _running];
        }
    }

    /// <summary>No request leaves while <paramref name="visit"/> runs.</summary>
    public void ForEach(Action<IActiveRequest> visit)
    {
        lock (_lock)
        {
            _running.ForEach(visit);
        }
    }

    public void AbortWhere(Func<IActiveRequest, bool> isOver, ResponseFlag reason = ResponseFlag.INT)
    {
        lock (_lock)
        {
            // Iterate over a copy: a request with a pending write removes itself during Abort.
            foreach (var request in _running.Where(isOver).ToList())
            {
                request.Abort(reason);
            }
        }
    }
}
