namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>A request for units from a shared budget.</summary>
/// <param name="Window">The window of <see cref="LimitMode.SlidingLog"/>, in seconds.</param>
/// <param name="Least">The minimum useful grant; negative to return units.</param>
/// <param name="Most">The maximum grant.</param>
internal readonly record struct BudgetRequest(string Key, LimitMode Mode, Budget Budget, double Window, double Least, double Most)
{
    /// <summary>The units that count as used before this request, even if the store has seen fewer.</summary>
    public double UsedAtLeast { get; init; }
}
