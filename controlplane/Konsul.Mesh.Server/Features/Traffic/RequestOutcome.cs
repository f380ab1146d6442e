namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>The counts of an OutcomeReport in traffic.proto. The numbers are part of the format of <see cref="SeriesRecords"/>.</summary>
internal enum RequestOutcome
{
    Overdue,
    Late,
    LateErrors,
    Unanswered,
    Unfinished,
    Retried,
    Redirects,

    /// <summary>Requests that matched no host or route. Their series has an empty destination, and no other counts.</summary>
    Unrouted,

    /// <summary>Never counted. It keeps its place in the records that 0.5.0 servers exchange.</summary>
    Unexamined,
    Abandoned,
    AbandonedLate,
    IdleTimeouts,
    LateStreams,
    Relayed,
    Cut,
}
