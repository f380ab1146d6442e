using System.Diagnostics;
using Konsul.Mesh.EndToEnd.Tests.Soak;

namespace Konsul.Mesh.EndToEnd.Tests.Replacements;

/// <summary>
/// <c>make soak</c>, third part: parts of a <see cref="ReplacedMesh"/> are replaced at random, every kind once before any repeats. With an
/// odd seed the datacenters are federated, and with an even one peered.
/// </summary>
public sealed class ReplacingSoakTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Soak_Replacing()
    {
        var run = new SoakRun(output);
        await using var replacer = await Replacer.CreateAsync(run, "replacing", isPeered: int.IsEvenInteger(SoakRun.Seed));
        await replacer.StartAsync();

        var clock = Stopwatch.StartNew();
        while (clock.Elapsed < run.Duration)
        {
            var deck = Replacement.Draw(run.Random).Where(replacement => SoakRun.IsWanted(replacement.Kind)).ToList();
            Assert.True(deck.Count > 0, "FAULTS matches no kind of replacement");
            foreach (var replacement in deck.TakeWhile(_ => clock.Elapsed < run.Duration))
            {
                await replacer.ReplaceAsync(replacement);
            }
        }

        output.WriteLine($"soak on replacing: {replacer.Summary}");
        run.AssertNoViolation();
    }
}
