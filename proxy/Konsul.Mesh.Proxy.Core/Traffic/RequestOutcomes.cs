namespace Konsul.Mesh.Proxy.Core.Traffic;

/// <summary>What happened to requests, apart from their result. The members are those of OutcomeReport in traffic.proto.</summary>
public readonly record struct RequestOutcomes(
    long Overdue = 0, long Late = 0, long Unanswered = 0, long Unfinished = 0, long Retried = 0, long Redirects = 0, long LateErrors = 0,
    long Abandoned = 0, long AbandonedLate = 0, long IdleTimeouts = 0, long LateStreams = 0, long Relayed = 0, long Cut = 0)
{
    /// <summary>One request that has become overdue, or whose client has given up.</summary>
    internal static RequestOutcomes Incomplete(bool hasResponse) => hasResponse ? new(Unfinished: 1) : new(Unanswered: 1);

    internal RequestOutcomes Plus(in RequestOutcomes other) => new(
        Overdue + other.Overdue,
        Late + other.Late,
        Unanswered + other.Unanswered,
        Unfinished + other.Unfinished,
        Retried + other.Retried,
        Redirects + other.Redirects,
        LateErrors + other.LateErrors,
        Abandoned + other.Abandoned,
        AbandonedLate + other.AbandonedLate,
        IdleTimeouts + other.IdleTimeouts,
        LateStreams + other.LateStreams,
        Relayed + other.Relayed,
        Cut + other.Cut);
}
