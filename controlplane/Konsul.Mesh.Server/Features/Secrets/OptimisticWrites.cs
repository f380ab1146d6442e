using Konsul.Mesh.Api.Replication;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Server.Features.Secrets;

internal static class OptimisticWrites
{
    /// <summary>Builds commands from the current state and applies them together; builds them again if a check-and-set fails.</summary>
    public static async Task UpdateAsync(this ReplicatedState state, Func<StateView, Task<Command[]>> build, CancellationToken cancellation)
    {
        while (true)
        {
            await state.BarrierAsync(cancellation);
            var batch = new Batch { Commands = [.. await build(state.View)] };
            if (batch.Commands.IsEmpty || await state.CheckAndSetAsync(batch, cancellation))
                return;
        }
    }

    public static Task UpdateAsync(this ReplicatedState state, Func<StateView, Command[]> build, CancellationToken cancellation) =>
        state.UpdateAsync(view => Task.FromResult(build(view)), cancellation);
}
