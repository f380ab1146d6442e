namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>Fault injection for a percentage of requests.</summary>
public sealed record ServiceRouteFault
{
    /// <summary>Sets the share of requests that is delayed. Set it together with <c>Delay</c>.</summary>
    /// <field default="`0`"/>
    public double DelayPercent { get; init; }

    /// <summary>Sets how long those requests wait, at most 1 minute.</summary>
    /// <field default="none"/>
    public TimeSpan Delay { get; init; }

    /// <summary>Sets the share of requests that fails without reaching the service. Set it together with <c>AbortStatus</c>.</summary>
    /// <field default="`0`"/>
    public double AbortPercent { get; init; }

    /// <summary>Sets the status of those responses, from 400 to 599. They have the response flag <c>FI</c>.</summary>
    /// <field default="none"/>
    public int AbortStatus { get; init; }
}
