namespace Konsul.Mesh.Proxy.Core.Tests.LoadBalancing;

/// <summary>An app in a <see cref="SimulatedService"/>.</summary>
/// <param name="Milliseconds">Draws how long a call takes once the app works on it.</param>
internal sealed record SimulatedInstance(Func<Random, double> Milliseconds)
{
    /// <summary>Whether calls wait for each other.</summary>
    public bool IsSingleThreaded { get; init; }

    /// <summary>The fraction of calls that it answers at once with an error.</summary>
    public double Errors { get; init; }

    public int Weight { get; init; } = 1;

    /// <summary>Takes the given time, give or take a fifth.</summary>
    public static SimulatedInstance Taking(double milliseconds) => new(random => milliseconds * (0.8 + (0.4 * random.NextDouble())));

    /// <summary>Serves a fast route, and a slow one for the given fraction of calls.</summary>
    public static SimulatedInstance WithRoutes(double fast, double slow, double slowFraction) =>
        new(random => random.NextDouble() < slowFraction ? slow : fast);

    /// <summary>Takes exponentially distributed times.</summary>
    public static SimulatedInstance Noisy(double mean) => new(random => -mean * Math.Log(1 - random.NextDouble()));

    public SimulatedInstance[] Times(int count) => [.. Enumerable.Repeat(this, count)];
}
