using System.Globalization;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>How many of some calls were bad.</summary>
internal readonly record struct Proportion(long Bad, long Calls)
{
    public double Rate => Calls > 0 ? Math.Min(1, (double)Bad / Calls) : 0;

    private double LogLikelihood => Rate is > 0 and < 1 ? (Bad * Math.Log(Rate)) + ((Calls - Bad) * Math.Log(1 - Rate)) : 0;

    /// <summary>The G-test's statistic. Its square root is about the distance of the two proportions in standard deviations.</summary>
    public static double G(Proportion a, Proportion b) => 2 * (a.LogLikelihood + b.LogLikelihood - a.Plus(b).LogLikelihood);

    public Proportion Plus(Proportion other) => new(Bad + other.Bad, Calls + other.Calls);

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{100 * Rate:0.#}% ({Bad} of {Calls})");
}
