using System.Collections.Immutable;
using Google.Protobuf;
using Konsul.Mesh.Model.Snapshots;
using Konsul.Mesh.Model.Text;
using Konsul.Mesh.Wire.V1;
using RegexRewrite = Konsul.Mesh.Model.ConfigEntries.Parts.RegexRewrite;
using RouteMirror = Konsul.Mesh.Model.Snapshots.RouteMirror;
using RouteRule = Konsul.Mesh.Model.Snapshots.RouteRule;
using RouteShare = Konsul.Mesh.Model.Snapshots.RouteShare;
using RouteTable = Konsul.Mesh.Model.Snapshots.RouteTable;

namespace Konsul.Mesh.Wire.Mapping;

public static class RouteTableMapping
{
    /// <summary>Twice what one router may have: a bound for what a peer can make a proxy compile.</summary>
    private const int MaxRules = 2000;

    /// <summary>The chain compiler's bound for nested splitters.</summary>
    private const int MaxShares = 1000;

    public static V1.RouteTable ToWire(RouteTable table) => new()
    {
        Rules = { table.Rules.Select(ToWire) },
        Attachment = table.Attachment is { } to
            ? new() { Listeners = { to.Listeners }, Hostnames = { to.Hostnames }, Order = to.Order }
            : null,
    };

    /// <summary>Returns an error, or null with <paramref name="table"/> set.</summary>
    public static string? TryRead(string name, ByteString body, out RouteTable? table)
    {
        table = null;
        var fields = new ResourceFields(ResourceType.RouteTable, name);
        if (!fields.TryParse(V1.RouteTable.Parser, body, out var wire))
        {
            return fields.Error;
        }

        if (wire.Rules.Count is 0 or > MaxRules)
        {
            fields.Fail("rules", $"must have between 1 and {MaxRules} entries");
            return fields.Error;
        }

        var rules = ImmutableArray.CreateBuilder<RouteRule>(wire.Rules.Count);
        for (var i = 0; i < wire.Rules.Count && fields.Good; i++)
        {
            rules.Add(Read(fields, $"rules[{i}]", wire.Rules[i].Guarded?.Guarded ?? wire.Rules[i].Guarded ?? wire.Rules[i]));
        }

        var attachment = wire.Attachment is { } to ? new RouteAttachment([.. to.Listeners], [.. to.Hostnames], to.Order) : null;
        table = fields.Good ? new RouteTable(name, rules.DrainToImmutable()) { Attachment = attachment } : null;
        return fields.Error;
    }

    private static V1.RouteRule ToWire(RouteRule rule)
    {
        var wire = new V1.RouteRule { Match = RouteMatchMapping.ToWire(rule.Match), Fault = RouteActionMapping.ToWire(rule.Fault) };
        (wire.Cors, wire.Precedence) = (RouteActionMapping.ToWire(rule.Cors), rule.Precedence);
        wire.Edge = EdgeMapping.ToWire(rule.Edge);
        wire.OriginatesTls = rule.OriginatesTls;
        if (rule.Redirect is { } redirect)
        {
            wire.Redirect = RouteActionMapping.ToWire(redirect);
        }
        else if (rule.Response is { } response)
        {
            wire.Response = RouteActionMapping.ToWire(response);
        }
        else
        {
            wire.Forward = new RouteForward
            {
                Shares = { rule.Shares.Select(ToWire) },
                PrefixRewrite = rule.PrefixRewrite,
                PathRewrite = rule.PathRewrite,
                IdleTimeoutMs = Milliseconds(rule.IdleTimeout),
                Retry = ToWire(rule.Retry),
                Mirror = rule.Mirrors.Select(ToWire).FirstOrDefault(),
                FurtherMirrors = { rule.Mirrors.Skip(1).Select(ToWire) },
                RegexRewrite = rule.RegexRewrite is { } regex ? new() { Pattern = regex.Pattern, Substitution = regex.Substitution } : null,
            };
        }

        return wire;
    }

    private static V1.RouteShare ToWire(RouteShare share) => new()
    {
        Cluster = share.Cluster,
        Parts = (uint)share.Parts,
        RequestTimeoutMs = Milliseconds(share.RequestTimeout),
        RequestHeaders = RouteActionMapping.ToWire(share.RequestHeaders),
        ResponseHeaders = RouteActionMapping.ToWire(share.ResponseHeaders),
    };

    /// <summary>Defaults are left out, so that a proxy of another version uses its own.</summary>
    private static V1.RouteMirror ToWire(RouteMirror mirror) => new()
    {
        Cluster = mirror.Cluster,
        Percent = mirror.Percent,
        MaxRequests = mirror.MaxRequests == RouteMirror.DefaultMaxRequests ? 0 : (uint)mirror.MaxRequests,
        MaxBodyBytes = mirror.MaxBodyBytes == RouteMirror.DefaultMaxBodyBytes ? 0 : (uint)mirror.MaxBodyBytes,
        TimeoutMs = mirror.Timeout == RouteMirror.DefaultTimeout ? 0 : Milliseconds(mirror.Timeout),
    };

    private static RouteMirror Read(ResourceFields fields, string at, V1.RouteMirror wire) =>
        new(fields.Text($"{at}.mirror.cluster", wire.Cluster), fields.Percent($"{at}.mirror.percent", wire.Percent))
        {
            MaxRequests = wire.MaxRequests == 0 ? RouteMirror.DefaultMaxRequests : fields.Number($"{at}.mirror.max_requests", wire.MaxRequests, 1, 10_000),
            MaxBodyBytes = wire.MaxBodyBytes == 0 ? RouteMirror.DefaultMaxBodyBytes : fields.Number($"{at}.mirror.max_body_bytes", wire.MaxBodyBytes, 1, 16 * 1024 * 1024),
            Timeout = wire.TimeoutMs == 0 ? RouteMirror.DefaultTimeout : fields.Milliseconds($"{at}.mirror.timeout_ms", wire.TimeoutMs),
        };

    private static RetryRules? ToWire(RetryPolicy retry) => retry == RetryPolicy.Default ? null : new RetryRules
    {
        Retries = (uint)retry.NumRetries,
        On = { retry.On },
        OnStatus = { retry.OnStatusCodes.Select(s => (uint)s) },
        HedgeDelayMs = Milliseconds(retry.HedgeDelay),
        PerTryTimeoutMs = Milliseconds(retry.PerTryTimeout),
        BackoffMs = Milliseconds(retry.Backoff),
    };

    private static RouteRule Read(ResourceFields fields, string at, V1.RouteRule wire)
    {
        var rule = new RouteRule
        {
            Match = RouteMatchMapping.Read(fields, $"{at}.match", wire.Match),
            Fault = RouteActionMapping.Read(fields, $"{at}.fault", wire.Fault),
            Cors = RouteActionMapping.Read(fields, $"{at}.cors", wire.Cors),
            Precedence = wire.Precedence,
            Edge = EdgeMapping.Read(fields, $"{at}.edge", wire.Edge),
            OriginatesTls = wire.OriginatesTls,
        };
        switch (wire.ActionCase)
        {
            case V1.RouteRule.ActionOneofCase.Redirect:
                return rule with { Redirect = RouteActionMapping.Read(fields, $"{at}.redirect", wire.Redirect) };
            case V1.RouteRule.ActionOneofCase.Response:
                return rule with { Response = RouteActionMapping.Read(fields, $"{at}.response", wire.Response) };
            case V1.RouteRule.ActionOneofCase.Forward:
                return rule with
                {
                    Shares = ReadShares(fields, at, wire.Forward.Shares),
                    PrefixRewrite = fields.Path($"{at}.prefix_rewrite", wire.Forward.PrefixRewrite),
                    PathRewrite = fields.Path($"{at}.path_rewrite", wire.Forward.PathRewrite),
                    IdleTimeout = fields.Milliseconds($"{at}.idle_timeout_ms", wire.Forward.IdleTimeoutMs, least: 0),
                    Retry = Read(fields, at, wire.Forward.Retry),
                    Mirrors = wire.Forward.Mirror is { } first
                        ? [.. wire.Forward.FurtherMirrors.Prepend(first).Select(mirror => Read(fields, at, mirror))]
                        : [],
                    RegexRewrite = Read(fields, $"{at}.regex_rewrite", wire.Forward.RegexRewrite),
                };
            default:
                fields.Fail(at, "has no action");
                return rule;
        }
    }

    private static RegexRewrite? Read(ResourceFields fields, string at, V1.RegexRewrite? wire)
    {
        if (wire is null)
        {
            return null;
        }

        if ((SafeRegex.Check(wire.Pattern) ?? SafeRegex.WhyNotRe2(wire.Pattern)) is { } invalid)
        {
            fields.Fail($"{at}.pattern", invalid);
        }

        if (wire.Substitution.AsSpan().ContainsAnyExceptInRange('!', '~'))
        {
            fields.Fail($"{at}.substitution", "must be visible ASCII");
        }

        return new RegexRewrite { Pattern = wire.Pattern, Substitution = wire.Substitution };
    }

    private static ImmutableArray<RouteShare> ReadShares(ResourceFields fields, string at, IReadOnlyCollection<V1.RouteShare> wire)
    {
        if (wire.Count is 0 or > MaxShares || wire.Sum(s => (long)s.Parts) != RouteShare.Whole)
        {
            fields.Fail($"{at}.shares", $"must have between 1 and {MaxShares} entries whose weights sum to {RouteShare.Whole}");
            return [];
        }

        return
        [
            .. wire.Select(s => new RouteShare(fields.Text($"{at}.shares.cluster", s.Cluster), (int)s.Parts)
            {
                RequestTimeout = fields.Milliseconds($"{at}.shares.request_timeout_ms", s.RequestTimeoutMs, least: 0),
                RequestHeaders = RouteActionMapping.Read(fields, $"{at}.shares.request_headers", s.RequestHeaders),
                ResponseHeaders = RouteActionMapping.Read(fields, $"{at}.shares.response_headers", s.ResponseHeaders),
            }),
        ];
    }

    private static RetryPolicy Read(ResourceFields fields, string at, RetryRules? wire) => wire is null ? RetryPolicy.Default : new RetryPolicy
    {
        NumRetries = fields.Number($"{at}.retry.retries", wire.Retries, 0, 1000),
        On = [.. wire.On.Select(on => fields.Text($"{at}.retry.on", on))],
        OnStatusCodes = [.. wire.OnStatus.Select(s => fields.Number($"{at}.retry.on_status", s, 100, 599))],
        HedgeDelay = fields.Milliseconds($"{at}.retry.hedge_delay_ms", wire.HedgeDelayMs, least: 0),
        PerTryTimeout = fields.Milliseconds($"{at}.retry.per_try_timeout_ms", wire.PerTryTimeoutMs, least: 0),
        Backoff = fields.Milliseconds($"{at}.retry.backoff_ms", wire.BackoffMs, least: 0),
    };

    /// <summary>Clamps to one day, the most that a peer accepts and longer than any practical timeout.</summary>
    private static uint Milliseconds(TimeSpan time) => (uint)Math.Min(Math.Ceiling(time.TotalMilliseconds), ResourceFields.MaxMilliseconds);
}
