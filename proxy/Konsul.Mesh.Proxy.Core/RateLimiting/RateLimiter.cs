using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Net;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Proxy.Core.ClientState;
using Konsul.Mesh.Proxy.Core.Requests;
using Konsul.Mesh.Telemetry.Families;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Core.RateLimiting;

/// <summary>Enforces the rate limits of the services that this proxy receives traffic for.</summary>
/// <param name="store">Null makes each proxy enforce its share of every limit alone.</param>
/// <param name="trustedHops">The number of proxies in front whose X-Forwarded-For entries are trusted.</param>
/// <param name="room">Bounds the keys of all limits together.</param>
internal sealed class RateLimiter(
    IBudgetStore? store, TimeProvider time, MeshMetrics metrics, ILogger log, int trustedHops = 0, StateRoom room = default)
{
    /// <summary>How long a key is listed as limited after a rejection, in seconds.</summary>
    public const double ShownFor = 10;

    private readonly ClientAddress _client = new(trustedHops);
    private readonly LimitRoom _room = new(room);
    private volatile FrozenDictionary<string, ServiceLimits> _services = FrozenDictionary<string, ServiceLimits>.Empty;

    public OptionSpelling Spelling { get; init; } = OptionSpelling.Flags;

    public IReadOnlyDictionary<string, ServiceLimits> Services => _services;

    /// <summary>Applies new policies. What a key has used of a limit still counts after an edit.</summary>
    public void Publish(ImmutableDictionary<string, RateLimitPolicy> policies)
    {
        var before = _services;
        if (policies.Count != before.Count || policies.Any(p => !ReferenceEquals(before.GetValueOrDefault(p.Key)?.Policy, p.Value)))
        {
            _services = policies.ToFrozenDictionary(p => p.Key, p => Compile(p.Key, p.Value, before.GetValueOrDefault(p.Key)), StringComparer.Ordinal);
            foreach (var old in before.Values.SelectMany(s => s.All).Except(_services.Values.SelectMany(s => s.All)))
            {
                old.Retire(_services.GetValueOrDefault(old.Model.Service)?.All.FirstOrDefault(l => l.Model.Replaces(old.Model)));
            }

            foreach (var limit in store is null ? _services.Values.SelectMany(s => s.All).Where(l => l.Model.Mode != LimitMode.Local && before.Values.All(s => !s.All.Contains(l))) : [])
            {
                log.LogInformation(
                    "Rate limit {Limit} of {Service} is divided among its proxies, now {Instances}, because {Option} is not set.",
                    limit.Model.Config.Name, limit.Model.Service, limit.Model.Instances, Spelling["redis"]);
            }
        }
    }

    public bool LimitsRequestsTo(string service) =>
        _services.Count > 0 && _services.GetValueOrDefault(service) is { Requests.IsEmpty: false } or { Alternatives.IsEmpty: false };

    /// <summary>Charges a request to all matching limits. Call once per request.</summary>
    /// <returns>Null if the request is allowed.</returns>
    public ValueTask<RateLimitDenial?> TakeAsync(IRequestView request) =>
        _services.Count > 0 && _services.TryGetValue(request.Connection.Service, out var limits) ? TakeAsync(request, limits) : default;

    /// <summary>Whether a TCP connection may be used.</summary>
    public async ValueTask<bool> AdmitAsync(ConnectionState connection) =>
        _services.GetValueOrDefault(connection.Service)?.Connections is not [_, ..] limits
        || await TakeAllAsync([.. limits.Select(l => new Charge(l, KeyOf(l, connection), Math.Max(1, l.Model.Config.Weight)))]) is null;

    /// <summary>A callback to await before relaying a TCP connection's bytes; null without a bandwidth limit.</summary>
    public Func<int, CancellationToken, ValueTask>? PaceOf(ConnectionState connection)
    {
        if (_services.GetValueOrDefault(connection.Service)?.Bytes is not { IsDefaultOrEmpty: false })
        {
            return null;
        }

        return async (count, cancellation) =>
        {
            // Looked up each time: a connection may outlive the limits that it started with.
            foreach (var limit in _services.GetValueOrDefault(connection.Service)?.Bytes ?? [])
            {
                await limit.PaceAsync(KeyOf(limit, connection), count, cancellation);
            }
        };
    }

    public void Sweep()
    {
        foreach (var limit in _services.Values.SelectMany(s => s.All))
        {
            limit.Sweep();
        }
    }

    /// <summary>The limits whose keys the memory limit has kept below their <c>MaxKeys</c>.</summary>
    public IEnumerable<SettingError> FindMemoryErrors() =>
        from limit in _services.Values.SelectMany(s => s.All)
        where limit.IsShortOfMemory
        let setting = $"MaxKeys {limit.Model.MaxKeys} of the rate limit {limit.Model.Config.Name} of {limit.Model.Service}"
        let reason = $"{room.Leaves($"{room.LimitKeys} keys of all limits")} Further keys share one bucket."
        select new SettingError(SettingError.Memory, setting, reason) { Service = limit.Model.Service };

    private static string KeyOf(LimitState limit, ConnectionState connection) =>
        limit.Model.Key.Of((connection.Remote as IPEndPoint)?.Address, connection.Peer?.QualifiedService ?? "");

    private static ValueTask<RateLimitDenial?> TakeAsync(IRequestView request, ServiceLimits limits)
    {
        List<Charge>? charges = null;
        foreach (var limit in limits.Requests)
        {
            TryAdd(limit);
        }

        foreach (var limit in limits.Alternatives)
        {
            // Another reading of the path may add a limit, but must not take the place of a stricter one.
            if (TryAdd(limit) && (PathReadings.IsPlain(request.Path) || limit.Model.Matcher?.Matches(request) != false))
            {
                break;
            }
        }

        return charges is null ? default : TakeAllAsync(charges);

        bool TryAdd(LimitState limit)
        {
            var matches = limit.Model.Matcher?.MatchesAnyReading(request) != false;
            if (matches)
            {
                (charges ??= new(limits.Requests.Length)).Add(new Charge(limit, limit.Model.Key.Of(request), limit.UnitsOf(request)));
            }

            return matches;
        }
    }

    /// <summary>Takes from all limits or none. The likeliest to reject go first, so a flood does not even borrow from the others.</summary>
    private static async ValueTask<RateLimitDenial?> TakeAllAsync(List<Charge> charges)
    {
        if (charges.Count > 1)
        {
            charges = [.. charges.OrderBy(static c => c.Limit.IsRejecting(c.Key) ? 0 : c.Key.Length > 0 ? 1 : 2)];
        }

        for (var i = 0; i < charges.Count; i++)
        {
            var (limit, key, units, _) = charges[i];
            var began = limit.Now;
            var verdict = await limit.TakeAsync(key, units);
            limit.Series.Duration.Observe(limit.Now - began);
            if (!verdict.IsPassed)
            {
                foreach (var paid in charges.Take(i))
                {
                    await (paid.Result.Payer?.RefundAsync(paid.Result, paid.Units) ?? default);
                }

                return new RateLimitDenial(limit.Model, verdict);
            }

            charges[i] = charges[i] with { Result = verdict };
        }

        return null;
    }

    private ServiceLimits Compile(string service, RateLimitPolicy policy, ServiceLimits? before)
    {
        var routes = new RouteIndex(policy.Routes);
        return new ServiceLimits(policy, Of("requests"), States(policy.InstanceLimits), Of("connections"), Of("bytes"));

        ImmutableArray<LimitState> Of(string unit) => States(policy.Limits.Where(l => LimitModel.UnitOf(l) == unit));

        ImmutableArray<LimitState> States(IEnumerable<RateLimitRule> rules) => [.. rules.Select(rule =>
        {
            var model = new LimitModel(service, rule, policy, _client, routes);
            if (before?.All.FirstOrDefault(l => l.Model.Continues(model)) is { } known)
            {
                known.Update(model);
                return known;
            }

            var predecessor = before?.All.FirstOrDefault(l => model.Replaces(l.Model) && l.Model.Config.Key.SequenceEqual(rule.Key));
            return new LimitState(model, store, time, metrics.RateLimits.For(service, rule.Name), _room, predecessor);
        })];
    }

    private readonly record struct Charge(LimitState Limit, string Key, double Units, RateLimitResult Result = default);
}
