namespace Konsul.Mesh.Proxy.Core.Resilience.Queueing;

/// <summary>What is known about a route whose calls have been seen to wait for events.</summary>
internal sealed class LongPollRoute
{
    /// <summary>Its calls at the app that hold no slot.</summary>
    public int Open { get; set; }

    /// <summary>Those of them that have turned out to be long polls.</summary>
    public int Parked { get; set; }

    /// <summary>How many of its calls may be at the app without a slot.</summary>
    public int Allowance { get; set; }

    /// <summary>When a call was last parked, in seconds.</summary>
    public double LastParked { get; set; }
}
