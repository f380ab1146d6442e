using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Server.Features.Traffic;

namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>Names an overloaded service and the caller that floods it. Both check and explain report these.</summary>
internal sealed class OverloadFindings(MeshFacts facts, TrafficSnapshot traffic)
{
    /// <summary>An overload lasts if a report this recent has refusals. A very large mesh reports every 20 s.</summary>
    private const long CurrentMs = 25_000;

    /// <summary>How far back its start is sought.</summary>
    private const long LongestMs = 30 * 60_000;

    private const int MaxListedCallers = 5;

    private readonly long _now = traffic.Window.To.ToUnixTimeMilliseconds();

    private ReceivedLoad Load => field ??= new(traffic);

    /// <param name="includes">Selects the services to check.</param>
    public IEnumerable<Finding> All(Func<string, bool> includes) =>
        Load.Identities.Where(includes).Select(identity => Shedding(identity)?.About(identity)).OfType<Finding>();

    /// <returns>Null unless the service's instances refuse requests at their concurrency limit, and the token may read it.</returns>
    public Finding? Shedding(string identity)
    {
        if (!facts.Sees.Service(identity) || Load.Overloads(identity, since: _now - CurrentMs).Count == 0)
            return null;

        var period = Load.Overloads(identity, since: _now - LongestMs)[^1];
        var callers = Load.Callers(identity, period);
        var age = Finding.Round(TimeSpan.FromMilliseconds(_now - period.From));
        var message = $"{identity} is overloaded: in the last {age} its instances refused {callers.Sum(caller => caller.Refused)} of "
            + $"{callers.Sum(caller => caller.Requests)} requests at their concurrency limit.";
        var finding = CallerLoad.FlooderAmong(callers) is { } flooder
            ? Finding.Warning($"{message} {Floods(flooder, identity, callers)}", $"{Slow(flooder)}, or add instances of {identity}.")
            : Finding.Warning(
                $"{message} No single caller has added to its load.",
                $"Add instances of {identity}, or find out why it is slower. Raise its ConcurrencyLimit only if it has capacity left.");
        var details = callers.Where(caller => facts.Sees.Service(caller.Caller))
            .OrderByDescending(caller => caller.Requests)
            .Take(MaxListedCallers)
            .Select(caller => $"{caller.Caller}: {caller.Refused} of {caller.Requests} requests refused");
        var isRanked = facts.View.Config.Defaults(identity) is { CallerPriority.IsEmpty: false };
        var ranking = isRanked ? " A caller waits for all that come before it in CallerPriority." : "";
        return finding with { Details = [.. details], Fix = finding.Fix + ranking };
    }

    /// <summary>Adds the cause to a finding about calls that are refused or not answered in time, if that is an overload.</summary>
    /// <param name="period">In which the calls have failed.</param>
    public Finding Explain(Finding failures, string destination, (long From, long To) period)
    {
        foreach (var identity in facts.Aliases.IdentitiesOf(destination).Where(facts.Sees.Service))
        {
            if (Shedding(identity) is { } shedding)
                return failures with { Details = [$"Cause: {shedding.Message}"], Fix = shedding.Fix };

            // Without earlier calls to compare with, a hanging app would make its first caller look like a flood.
            var callers = Load.Callers(identity, period);
            if (callers.Exists(caller => caller.EarlierRate > 0) && CallerLoad.FlooderAmong(callers) is { } flooder)
            {
                var hasLimit = facts.View.Config.ConcurrencyLimitOf(identity) is not ("" or ConcurrencyRules.None);
                var protection = hasLimit ? "" : $" With a ConcurrencyLimit in the service-defaults of {identity}, callers take turns.";
                return failures with
                {
                    Details = [$"Possible cause: {Floods(flooder, identity, callers)}{protection}"],
                    Fix = $"{Slow(flooder)}. {failures.Fix}",
                };
            }
        }

        return failures;
    }

    private string Floods(CallerLoad flooder, string identity, List<CallerLoad> callers) => facts.Sees.Service(flooder.Caller)
        ? $"{flooder.Caller} floods {identity} with {flooder.Rate:0} of its {callers.Sum(caller => caller.Rate):0} requests per second, "
            + $"up from {flooder.EarlierRate:0}."
        : $"A caller that this token may not read floods {identity}.";

    private string Slow(CallerLoad flooder) => $"Slow {(facts.Sees.Service(flooder.Caller) ? flooder.Caller : "that caller")} down";
}
