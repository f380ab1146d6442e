using System.Runtime.CompilerServices;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// The first handler of a client. It gives each request a counter, by which the last handler recognizes the retries of those in between,
/// such as the standard resilience handler. A hedging handler sends copies of the request, and they share the counter.
/// </summary>
internal sealed class AttemptCounter : DelegatingHandler
{
    private static readonly HttpRequestOptionsKey<StrongBox<int>> Attempts = new("Konsul.Mesh.Attempts");

    /// <returns>The number of this attempt, from 1.</returns>
    public static int CountAttempt(HttpRequestMessage request) => Interlocked.Increment(ref CounterOf(request).Value);

    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        CounterOf(request);
        return base.SendAsync(request, cancellationToken);
    }

    private static StrongBox<int> CounterOf(HttpRequestMessage request)
    {
        if (!request.Options.TryGetValue(Attempts, out var counter))
        {
            counter = new StrongBox<int>();
            request.Options.Set(Attempts, counter);
        }

        return counter;
    }
}
