using System.Text;
using Konsul.Mesh.Api.Features.Registration;
using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.HealthChecks;

/// <summary>Takes the update of a TTL check to whichever server runs the check's timer.</summary>
/// <param name="timersOf">The timers of a node, if this server runs them.</param>
/// <param name="broadcast">Invokes <see cref="OnCall"/> on the other servers.</param>
public sealed class TtlRouter(ReplicatedState state, Func<string, TtlExpiry?> timersOf, Func<byte[], CancellationToken, Task> broadcast)
{
    public Task RefreshAsync(HealthCheck check, CancellationToken cancellationToken)
    {
        if (timersOf(check.Node) is not { } timers)
            return broadcast(Encoding.UTF8.GetBytes($"{check.Node}\t{check.CheckId}"), cancellationToken);
        timers.Reported(check);
        return Task.CompletedTask;
    }

    public byte[] OnCall(ReadOnlyMemory<byte> body)
    {
        if (Encoding.UTF8.GetString(body.Span).Split('\t') is [var node, var id]
            && state.View.Catalog.Check(node, id) is { Type: CheckKind.Ttl } check)
        {
            timersOf(node)?.Reported(check);
        }

        return [];
    }
}
