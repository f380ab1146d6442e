using System.Globalization;

namespace Konsul.Mesh.Transport.Tests.Mux;

/// <summary>KONSUL_FUZZ=50000 by hand.</summary>
public sealed class LinkSimulationTests
{
    [Fact]
    [Trait("Suite", "simulation")]
    public void Link_AnyInterleaving_LosesAndMixesNothing()
    {
        var seeds = int.TryParse(Environment.GetEnvironmentVariable("KONSUL_FUZZ"), NumberStyles.None, CultureInfo.InvariantCulture, out var runs) ? runs : 500;
        for (var seed = 0; seed < seeds; seed++)
        {
            try
            {
                new LinkSimulation(seed).Run();
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"Seed {seed}: {e.Message}", e);
            }
        }
    }
}
