using Konsul.Mesh.Bench.Pairs;

namespace Konsul.Mesh.Bench.Everyday;

/// <summary>
/// Calls that arrive as a seeded Poisson process, whatever comes back, each through a random caller. Loads with the same seed send the same
/// paths at the same times, so two balancers can be compared side by side. The apps answer with their number.
/// </summary>
/// <param name="PerSecond">The calls of all callers together.</param>
/// <param name="Path">Draws the path of a call.</param>
internal sealed record BalancedLoad(int PerSecond, TimeSpan Duration, Func<Random, string> Path)
{
    public async Task<Result> RunAsync(IReadOnlyList<Uri> callers, int seed, TimeProvider time, CancellationToken cancel)
    {
        var random = new Random(seed);
        var started = time.GetTimestamp();
        List<Task<Answer>> calls = [];
        for (var due = TimeSpan.Zero; due < Duration; due += Gap(random))
        {
            var early = due - time.GetElapsedTime(started);
            if (early > TimeSpan.Zero)
            {
                await Task.Delay(early, time, cancel);
            }

            var caller = callers[random.Next(callers.Count)];
            calls.Add(CallAsync(new Uri(caller, Path(random)), time, cancel));
        }

        return new Result(await Task.WhenAll(calls));
    }

    private static async Task<Answer> CallAsync(Uri address, TimeProvider time, CancellationToken cancel)
    {
        var sent = time.GetTimestamp();
        using var response = await Http.Client.GetAsync(address, cancel);
        var body = await response.Content.ReadAsStringAsync(cancel);
        if (!response.IsSuccessStatusCode || !int.TryParse(body, out var instance))
        {
            throw new BenchException($"GET {address}: {(int)response.StatusCode} {body}");
        }

        return new Answer(instance, time.GetElapsedTime(sent).TotalMilliseconds);
    }

    private TimeSpan Gap(Random random) => TimeSpan.FromSeconds(-Math.Log(1 - random.NextDouble()) / PerSecond);

    public readonly record struct Answer(int Instance, double Milliseconds);

    public sealed record Result(Answer[] Answers)
    {
        /// <summary>In milliseconds, like <see cref="P90"/>.</summary>
        public double Mean => Answers.Average(answer => answer.Milliseconds);

        public double P90 => Answers.Select(answer => answer.Milliseconds).Order().ElementAt(Answers.Length * 9 / 10);

        /// <summary>The fraction of all calls that the instance answered.</summary>
        public double FractionOf(int instance) => (double)Answers.Count(answer => answer.Instance == instance) / Answers.Length;
    }
}
