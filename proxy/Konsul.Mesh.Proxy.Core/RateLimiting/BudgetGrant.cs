namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>The store's response to a budget request.</summary>
/// <param name="Units">The units granted, already deducted from the budget; 0 for none.</param>
/// <param name="Wait">If too few were available, the seconds until the requested minimum is.</param>
/// <param name="Kept">Seconds until the budget is full and its key expires.</param>
/// <param name="Used">The units in a sliding log. For other budgets they follow from <paramref name="Kept"/>.</param>
internal readonly record struct BudgetGrant(double Units, double Wait, double Kept, double Used = 0);
