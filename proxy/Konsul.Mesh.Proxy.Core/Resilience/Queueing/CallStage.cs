namespace Konsul.Mesh.Proxy.Core.Resilience.Queueing;

/// <summary>Where an <see cref="AppCall"/> is.</summary>
internal enum CallStage
{
    Waiting,

    /// <summary>It is at the app, and holds a slot.</summary>
    Counted,

    /// <summary>It went to the app without a slot, because its route serves long polls.</summary>
    Passing,

    /// <summary>It is at the app, and is taken for a long poll.</summary>
    Parked,

    /// <summary>It is at the app, which may still have to work on it, but has lost its slot.</summary>
    Overdue,

    Ended,
}
