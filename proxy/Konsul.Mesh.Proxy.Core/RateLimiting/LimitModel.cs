using System.Text;
using Konsul.Mesh.Model.Chains;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;

namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>One limit, compiled.</summary>
internal sealed class LimitModel
{
    private const int DefaultMaxKeys = 100_000;
    private static readonly TimeSpan DefaultMaxDelay = TimeSpan.FromSeconds(1);
    private readonly string _text;
    private readonly double _window;

    /// <param name="routes">The policy's routes, if other limits share them.</param>
    public LimitModel(string service, RateLimitRule rule, RateLimitPolicy policy, ClientAddress client, RouteIndex? routes = null)
    {
        _text = Encoding.UTF8.GetString(ConfigEntryWriter.ToBytes(new RateLimit { Name = service, Limits = [rule] }));
        _window = rule.Window.TotalSeconds;
        Service = service;
        Config = rule;
        Budget = new Budget(rule.Limit / _window, rule.Burst > 0 ? rule.Burst : rule.Limit);
        Instances = policy.Instances;
        Share = Budget.Share(policy.Instances);
        Mode = rule.Mode switch
        {
            "local" => LimitMode.Local,
            "exact" => LimitMode.Exact,
            "sliding-log" => LimitMode.SlidingLog,

            // Leases of fewer than two units would mostly expire unused.
            _ => Budget.PerSecond * LeasedUnits.Lifetime < 2 * policy.Instances ? LimitMode.Exact : LimitMode.Leased,
        };
        OnLimit = rule.OnLimit switch { "delay" => OnLimit.Delay, "log-only" => OnLimit.LogOnly, _ => OnLimit.Reject };
        OnStoreFailure = rule.OnBackendFailure switch { "open" => StoreFailure.Open, "closed" => StoreFailure.Closed, _ => StoreFailure.Local };
        MaxDelay = (rule.MaxDelay > TimeSpan.Zero ? rule.MaxDelay : DefaultMaxDelay).TotalSeconds;
        MaxKeys = rule.MaxKeys > 0 ? rule.MaxKeys : DefaultMaxKeys;
        Key = new LimitKey(rule.Key, routes ?? new RouteIndex(policy.Routes), client with { Gateways = policy.Gateways });
        Matcher = rule.Match is not { } match ? null : new RouteMatcher(match.AsRouteMatch());
    }

    public string Service { get; }

    public RateLimitRule Config { get; }

    public Budget Budget { get; }

    public int Instances { get; }

    /// <summary>This proxy's share of the budget while there is no store, or it is unreachable.</summary>
    public Budget Share { get; }

    public LimitMode Mode { get; }

    public OnLimit OnLimit { get; }

    public StoreFailure OnStoreFailure { get; }

    /// <summary>Seconds.</summary>
    public double MaxDelay { get; }

    public int MaxKeys { get; }

    public LimitKey Key { get; }

    /// <summary>Null matches all requests.</summary>
    public RouteMatcher? Matcher { get; }

    /// <summary>Whether the rule is unchanged, so that its counters carry over.</summary>
    public bool Continues(LimitModel other) => _text == other._text;

    /// <summary>Whether this is an edited version of the other.</summary>
    public bool Replaces(LimitModel other) => Config.Name == other.Config.Name && UnitOf(Config) == UnitOf(other.Config);

    public static string UnitOf(RateLimitRule rule) => rule.Unit.Length == 0 ? "requests" : rule.Unit;

    public BudgetRequest Request(string key, double least, double most) => new(key, Mode, Budget, _window, least, most);

    public BudgetRequest Refund(string key, double units) => Request(key, -Math.Min(units, Budget.Burst), -Math.Min(units, Budget.Burst));
}
