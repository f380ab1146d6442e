namespace Konsul.Mesh.Contracts.Traffic;

/// <summary>The calls per second in one step of a series. They are computed before the counts are rounded.</summary>
public sealed record CallRates
{
    /// <summary>This is the number of HTTP requests per second.</summary>
    public double Requests { get; set; }

    /// <summary>This is the number of TCP connections per second.</summary>
    public double Connections { get; set; }

    /// <summary>This is the number of failed calls per second.</summary>
    public double Errors { get; set; }

    /// <summary>This is the number of denied calls per second.</summary>
    public double Denied { get; set; }
}
