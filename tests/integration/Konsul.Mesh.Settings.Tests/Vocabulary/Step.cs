namespace Konsul.Mesh.Settings.Tests.Vocabulary;

/// <summary>One thing that a row does to a running mesh, or checks in it. Steps that call are in <see cref="Expectations"/>.</summary>
/// <param name="RunAsync">Returns null if all is as expected, and otherwise what it saw.</param>
internal sealed record Step(string Description, Func<IRunningMesh, Task<string?>> RunAsync)
{
    public static Step RemoveLocalMeshGateway { get; } = Do("remove the mesh gateway of dc1", mesh => mesh.RemoveNodeAsync("dc1"));

    /// <summary>It closes the caller's connections, which gateways log only when they end.</summary>
    public static Step RemoveCallersProxy { get; } = Do("remove the proxy of web", mesh => mesh.RemoveNodeAsync("web"));

    public static Step NoAppWasVisited { get; } = VisitsWere();

    /// <summary>Opens a connection to the instance's sidecar, and leaves it open and silent.</summary>
    public static Step OccupyAConnectionOf(Instance instance) => Do($"connect to {instance}", mesh => mesh.ConnectToSidecarAsync(instance));

    /// <summary>The apps have received exactly these requests, including retries and mirrored copies.</summary>
    public static Step VisitsWere(params Instance[] instances) =>
        Check($"visits: [{string.Join(", ", instances.AsEnumerable())}]", mesh => mesh.Visits, visits => visits.SequenceEqual(instances));

    public static Step WasVisited(Instance instance, int atLeast = 1) =>
        Check($"at least {atLeast} visits of {instance}", mesh => mesh.Visits, visits => visits.Count(instance.Equals) >= atLeast);

    public static Step WasNotVisited(Instance instance) =>
        Check($"no visit of {instance}", mesh => mesh.Visits, visits => !visits.Contains(instance));

    /// <param name="alternatives">One of them is a whole line.</param>
    public static Step AccessLogHasLine(params string[] alternatives) =>
        Check($"the log line {string.Join(" or ", alternatives)}", mesh => mesh.AccessLog, lines => lines.Intersect(alternatives).Any());

    public static Step AccessLogContains(string text) =>
        Check($"{text} in the log", mesh => mesh.AccessLog, lines => lines.Any(line => line.Contains(text, StringComparison.Ordinal)));

    /// <summary>Runs the steps in order, up to the first that fails.</summary>
    /// <returns>Null if none fails.</returns>
    public static async Task<string?> FirstProblemAsync(IEnumerable<Step> steps, IRunningMesh mesh)
    {
        foreach (var step in steps)
        {
            if (await step.RunAsync(mesh) is { } seen)
                return $"expected {step.Description}, but saw {seen}";
        }

        return null;
    }

    private static Step Do(string description, Func<IRunningMesh, Task> action) => new(description, async mesh =>
    {
        await action(mesh);
        return null;
    });

    private static Step Check<T>(string description, Func<IRunningMesh, IReadOnlyList<T>> read, Func<IReadOnlyList<T>, bool> holds) =>
        new(description, mesh =>
        {
            var seen = read(mesh);
            return Task.FromResult(holds(seen) ? null : $"[{string.Join(", ", seen)}]");
        });
}
