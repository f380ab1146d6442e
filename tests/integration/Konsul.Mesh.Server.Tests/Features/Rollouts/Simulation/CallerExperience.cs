namespace Konsul.Mesh.Server.Tests.Features.Rollouts.Simulation;

/// <summary>
/// The oracle. It knows nothing of reports: it lets the callers use each version for two minutes, and counts the calls that served them
/// well, which is with the right answer, at the first attempt and in good time.
/// </summary>
internal static class CallerExperience
{
    private const int Intervals = 24;

    /// <summary>The new version is harmful if it loses this part of all good calls.</summary>
    private const double MinLossInTotal = 0.15;

    /// <summary>The same for one caller or one route, whose fewer calls can only show larger losses.</summary>
    private const double MinLossOfAPart = 0.4;

    public static bool IsHarmful(Scenario scenario)
    {
        var before = GoodCalls(scenario, newShare: 0);
        var after = GoodCalls(scenario, newShare: 1);
        return Loss(_ => true) >= MinLossInTotal
            || scenario.Callers.Any(caller => Loss(call => call.Caller == caller) >= MinLossOfAPart)
            || Scenario.Routes.Any(route => Loss(call => call.Route == route.Name) >= MinLossOfAPart);

        double Loss(Func<Call, bool> among) => 1 - ((double)after.Count(among) / before.Count(among));
    }

    private static List<Call> GoodCalls(Scenario scenario, double newShare)
    {
        var calls = new SimulatedCalls(scenario, isNoisy: false);
        var patience = 0.1 + (10 * scenario.MedianSeconds);
        return
        [
            .. Enumerable.Range(0, Intervals).SelectMany(i => calls.Next(i * SimulatedCalls.IntervalSeconds, _ => newShare))
                .Where(call => call.Attempts is [{ Ending: Ending.Ok } only] && (only.IsLongByDesign || only.Seconds < patience)),
        ];
    }
}
