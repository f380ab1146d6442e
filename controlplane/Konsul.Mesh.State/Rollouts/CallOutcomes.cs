using System.Text.Json.Serialization;

namespace Konsul.Mesh.State.Rollouts;

/// <summary>What happened to calls without making them errors.</summary>
/// <param name="Unanswered">They waited for a response for 5 s when a report was due, or until their client gave up.</param>
/// <param name="Unfinished">The same for the end of a response that had begun.</param>
/// <param name="Retried">A retry saved them from being errors.</param>
/// <param name="Redirects">The destination answered with a redirect.</param>
/// <param name="Unrouted">They matched no host or route. They are not among the other counts of calls.</param>
/// <param name="Unexamined">Their proxies reported none of this. Only baselines that an earlier release stored have such calls.</param>
/// <param name="Relayed">They are TCP connections or upgraded ones, such as WebSockets, whose proxies report how they end.</param>
/// <param name="Cut">They were relayed, and the destination ended them abnormally.</param>
public readonly record struct CallOutcomes(
    long Unanswered = 0, long Unfinished = 0, long Retried = 0, long Redirects = 0, long Unrouted = 0, long Unexamined = 0,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] long Relayed = 0,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] long Cut = 0)
{
    public CallOutcomes Plus(CallOutcomes other) => new(
        Unanswered + other.Unanswered,
        Unfinished + other.Unfinished,
        Retried + other.Retried,
        Redirects + other.Redirects,
        Unrouted + other.Unrouted,
        Unexamined + other.Unexamined,
        Relayed + other.Relayed,
        Cut + other.Cut);
}
