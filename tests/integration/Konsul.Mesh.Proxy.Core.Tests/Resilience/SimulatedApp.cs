namespace Konsul.Mesh.Proxy.Core.Tests.Resilience;

/// <summary>The service in a <see cref="LimitSimulation"/>. All times are in seconds.</summary>
/// <param name="Work">Draws how long a call takes once a worker has it.</param>
internal sealed record SimulatedApp(Func<Random, double> Work)
{
    /// <summary>Further calls wait in a FIFO queue.</summary>
    public int Workers { get; init; } = int.MaxValue;

    /// <summary>Whether it skips a queued call whose client has left. A blocking app does not.</summary>
    public bool SkipsCanceled { get; init; }

    /// <summary>Takes the given time, give or take a tenth.</summary>
    public static SimulatedApp Taking(double seconds) => Between(0.9 * seconds, 1.1 * seconds);

    public static SimulatedApp Between(double least, double most) => new(random => least + ((most - least) * random.NextDouble()));

    /// <summary>Takes exponentially distributed times.</summary>
    public static SimulatedApp Noisy(double mean) => new(random => -mean * Math.Log(1 - random.NextDouble()));

    /// <summary>Adds a route that gets the given fraction of the calls.</summary>
    public SimulatedApp WithRoute(SimulatedApp route, double fraction) =>
        this with { Work = random => random.NextDouble() < fraction ? route.Work(random) : Work(random) };
}
