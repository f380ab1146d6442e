using System.Collections.Immutable;
using Google.Protobuf.Collections;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Wire.V1;

namespace Konsul.Mesh.Wire.Mapping;

/// <summary>Maps a route's request and response actions.</summary>
internal static class RouteActionMapping
{
    public static RouteRedirect ToWire(ServiceRouteRedirect redirect) => new()
    {
        Scheme = redirect.Scheme,
        Host = redirect.Host,
        Port = (uint)redirect.Port,
        Path = redirect.Path,
        Prefix = redirect.PathPrefix,
        Status = (uint)redirect.StatusCode,
        ResponseHeaders = ToWire(redirect.ResponseHeaders),
    };

    public static RouteResponse ToWire(ServiceRouteResponse response) =>
        new() { Status = (uint)response.StatusCode, Body = response.Body, Headers = { response.Headers } };

    public static RouteFault? ToWire(ServiceRouteFault? fault) => fault is null ? null : new RouteFault
    {
        DelayPercent = fault.DelayPercent,
        DelayMs = (uint)fault.Delay.TotalMilliseconds,
        AbortPercent = fault.AbortPercent,
        AbortStatus = (uint)fault.AbortStatus,
    };

    public static HeaderEdits? ToWire(HeaderModifiers? edits) =>
        edits is null ? null : new HeaderEdits { Add = { edits.Add }, Set = { edits.Set }, Remove = { edits.Remove } };

    public static RouteCors? ToWire(CorsPolicy? cors) => cors is null ? null : new RouteCors
    {
        AllowOrigins = { cors.AllowOrigins },
        AllowMethods = { cors.AllowMethods },
        AllowHeaders = { cors.AllowHeaders },
        ExposeHeaders = { cors.ExposeHeaders },
        AllowCredentials = cors.AllowCredentials,
        MaxAgeS = (uint)cors.MaxAge,
    };

    public static CorsPolicy? Read(ResourceFields fields, string at, RouteCors? wire) => wire is null ? null : new CorsPolicy
    {
        AllowOrigins = [.. wire.AllowOrigins],
        AllowMethods = [.. wire.AllowMethods.Select(method => fields.Visible($"{at}.allow_methods", method))],
        AllowHeaders = [.. wire.AllowHeaders.Select(name => fields.Visible($"{at}.allow_headers", name))],
        ExposeHeaders = [.. wire.ExposeHeaders.Select(name => fields.Visible($"{at}.expose_headers", name))],
        AllowCredentials = wire.AllowCredentials,
        MaxAge = fields.Number($"{at}.max_age_s", wire.MaxAgeS, 0, int.MaxValue),
    };

    public static ServiceRouteRedirect Read(ResourceFields fields, string at, RouteRedirect wire) => new()
    {
        Scheme = wire.Scheme.Length == 0 ? "" : fields.Visible($"{at}.scheme", wire.Scheme),
        Host = wire.Host.Length == 0 ? "" : fields.Visible($"{at}.host", wire.Host),
        Port = fields.Number($"{at}.port", wire.Port, 0, 65535),
        Path = fields.Path($"{at}.path", wire.Path),
        PathPrefix = fields.Path($"{at}.prefix", wire.Prefix),
        StatusCode = wire.Status == 0 ? 0 : fields.Number($"{at}.status", wire.Status, 300, 399),
        ResponseHeaders = Read(fields, $"{at}.response_headers", wire.ResponseHeaders),
    };

    public static ServiceRouteResponse Read(ResourceFields fields, string at, RouteResponse wire) => new()
    {
        StatusCode = fields.Number($"{at}.status", wire.Status, 200, 599),
        Body = wire.Body,
        Headers = Read(fields, $"{at}.headers", wire.Headers),
    };

    public static ServiceRouteFault? Read(ResourceFields fields, string at, RouteFault? wire) => wire is null ? null : new ServiceRouteFault
    {
        DelayPercent = fields.Percent($"{at}.delay_percent", wire.DelayPercent),
        Delay = fields.Milliseconds($"{at}.delay_ms", wire.DelayMs, least: 0),
        AbortPercent = fields.Percent($"{at}.abort_percent", wire.AbortPercent),
        AbortStatus = wire.AbortPercent > 0 ? fields.Number($"{at}.abort_status", wire.AbortStatus, 400, 599) : 0,
    };

    public static HeaderModifiers? Read(ResourceFields fields, string at, HeaderEdits? wire) => wire is null ? null : new HeaderModifiers
    {
        Add = Read(fields, $"{at}.add", wire.Add),
        Set = Read(fields, $"{at}.set", wire.Set),
        Remove = [.. wire.Remove.Select(name => fields.Visible($"{at}.remove", name))],
    };

    private static ImmutableSortedDictionary<string, string> Read(ResourceFields fields, string at, MapField<string, string> wire)
    {
        foreach (var (name, value) in wire)
        {
            fields.Visible(at, name);
            if (value.Any(char.IsControl))
            {
                fields.Fail($"{at}.{name}", "contains control characters");
            }
        }

        return wire.ToImmutableSortedDictionary();
    }
}
