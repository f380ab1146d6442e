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

    /// <summary>Requests of proxies that are too old to report the other outcomes.</summary>
    Unexamined,
    Abandoned,
    AbandonedLate,
    IdleTimeouts,
    LateStreams,
}
