using System.Collections.Concurrent;
using Konsul.Mesh.Server.Features.Traffic;
using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Server.Features.NodeAgents;

/// <summary>The conditions in the last heartbeat that each node agent has sent to this server. Thread-safe.</summary>
internal sealed class AgentConditions(TimeProvider time)
{
    /// <summary>A fault of a whole fleet needs no more examples, and they must fit into one peer call.</summary>
    private const int MaxReported = 200;

    private const int MaxAgents = 1000;

    /// <summary>The agent may have moved to another server.</summary>
    private static readonly TimeSpan Remembered = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<string, (ReportedCondition[] Conditions, long At)> _byNode = new(StringComparer.Ordinal);

    public IEnumerable<ReportedCondition> Recent =>
        _byNode.Values.Where(agent => IsRemembered(agent.At)).SelectMany(agent => agent.Conditions).Take(MaxReported);

    public void Record(string node, IReadOnlyList<LastingCondition>? conditions)
    {
        if (conditions is not [_, ..])
        {
            _byNode.TryRemove(node, out _);
            return;
        }

        if (!_byNode.ContainsKey(node) && !MakeRoom())
            return;
        var limited = conditions.OfType<LastingCondition>().Take(LastingCondition.MaxCount).Select(condition => ToWire(condition, node));
        _byNode[node] = ([.. limited], time.GetTimestamp());
    }

    /// <param name="agent">Empty for a condition of this server.</param>
    public static ReportedCondition ToWire(LastingCondition condition, string agent)
    {
        var wire = new ReportedCondition
        {
            Name = condition.Name,
            IsError = condition.IsError,
            Message = condition.Message,
            Fix = condition.Fix,
        };
        return new ReportedCondition(ReportValidator.Limit(wire)) { Agent = agent };
    }

    private bool MakeRoom()
    {
        foreach (var expired in _byNode.Where(agent => !IsRemembered(agent.Value.At)))
            _byNode.TryRemove(expired);
        return _byNode.Count < MaxAgents;
    }

    private bool IsRemembered(long at) => time.GetElapsedTime(at) < Remembered;
}
