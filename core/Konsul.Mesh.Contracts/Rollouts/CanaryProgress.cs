namespace Konsul.Mesh.Contracts.Rollouts;

/// <summary>How far a canary release has shifted a service's calls.</summary>
public sealed record CanaryProgress
{
    /// <summary>The service. Outside the default namespace it is `NAMESPACE/NAME`.</summary>
    public string Service { get; set; } = "";

    /// <summary>The subset that the calls are taken from.</summary>
    public string Stable { get; set; } = "";

    /// <summary>The subset that the calls are shifted to.</summary>
    public string Canary { get; set; } = "";

    /// <summary>The canary's share of the calls in each step, in percent. The last one is 100.</summary>
    public IReadOnlyList<int> Steps { get; set; } = [];

    /// <summary>The position of the current or last step in `Steps`, from 0.</summary>
    public int Step { get; set; }

    /// <summary>The canary's share of the calls in that step, in percent.</summary>
    public int Weight { get; set; }
}
