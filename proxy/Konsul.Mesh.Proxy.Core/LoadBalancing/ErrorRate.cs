namespace Konsul.Mesh.Proxy.Core.LoadBalancing;

/// <summary>
/// The fraction of an endpoint's recent calls that ended in an error, as an exponentially weighted moving average over calls. Writers may
/// race; a lost update costs one sample.
/// </summary>
internal struct ErrorRate
{
    /// <summary>The weight of the newest call. Four errors in a row raise the rate from 0 to above a tenth.</summary>
    private const float Smoothing = 1f / 32;

    /// <summary>Lower rates become 0, because arithmetic on subnormal numbers is slow.</summary>
    private const float Negligible = 0.001f;

    /// <summary>From 0 to 1.</summary>
    public float Value { get; private set; }

    public void Observe(bool isError)
    {
        var previous = Value;
        var sample = isError ? 1 : 0;
        var average = previous + (Smoothing * (sample - previous));
        Value = average < Negligible ? 0 : average;
    }
}
