using System.Globalization;
using Konsul.Mesh.EndToEnd.Tests.Deployments;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.EndToEnd.Tests.Soak;

/// <summary>What the soak tests share: the settings from eng/suites/soak.sh, the dealing of faults, and the record of violations.</summary>
internal sealed class SoakRun(ITestOutputHelper output)
{
    private readonly List<string> _violations = [];

    public static int Seed => Setting("SOAK_SEED");

    public Random Random { get; } = new(Seed);

    public TimeSpan Duration { get; } = TimeSpan.FromMinutes(Setting("SOAK_MINUTES"));

    public int Violations => _violations.Count;

    public static void SaveLogs(Deployment deployment, string name)
    {
        var folder = Directory.CreateDirectory(Path.Combine(Programs.Root, "artifacts", "soak", name)).FullName;
        foreach (var unit in deployment.Units)
            File.WriteAllLines(Path.Combine(folder, $"{unit}.log"), deployment[unit].Lines);
    }

    public static bool IsWanted(string kind) => (Environment.GetEnvironmentVariable("SOAK_FAULTS") ?? "").Split(',')
        .Any(prefix => kind.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Deals rounds of faults that may overlap, and every kind once before any repeats.</summary>
    /// <param name="draw">Gives one fault of each kind, shuffled.</param>
    /// <param name="size">Gives the most faults that the next round may have.</param>
    public static IEnumerable<List<Fault>> Deal(Func<Fault[]> draw, Func<int> size)
    {
        while (true)
        {
            var deck = draw().Where(f => IsWanted(f.Kind)).ToList();
            Assert.True(deck.Count > 0, "FAULTS matches no kind of fault");
            while (deck.Count > 0)
            {
                List<Fault> round = [];
                for (var most = size(); round.Count < most && deck.Find(f => round.TrueForAll(f.CanOverlap)) is { } next;)
                {
                    round.Add(next);
                    deck.Remove(next);
                }

                yield return round;
            }
        }
    }

    public void Log(string text) => output.WriteLine($"{DateTime.UtcNow:HH:mm:ss.f} {text}");

    public void Violate(string round, string violation)
    {
        _violations.Add($"{round}: {violation}");
        output.WriteLine($"violation in {_violations[^1]}");
    }

    public async Task CollectAsync(IEnumerable<Invariant> invariants, string round)
    {
        foreach (var found in (await Task.WhenAll(invariants.Select(i => i.CollectAsync()))).Where(found => found.Count > 0))
            Violate(round, found.Count == 1 ? found[0] : $"{found.Count} times, from [{found[0]}] to [{found[^1]}]");
    }

    public void AssertNoViolation() =>
        Assert.True(_violations.Count == 0, $"{_violations.Count} violations, the first in {_violations.FirstOrDefault()}");

    private static int Setting(string name) => int.Parse(Environment.GetEnvironmentVariable(name) ?? "1", CultureInfo.InvariantCulture);
}
