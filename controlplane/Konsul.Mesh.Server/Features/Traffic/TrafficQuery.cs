using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Server.Features.Traffic;

/// <summary>The query parameters that the traffic endpoints share. A bad value is a 400.</summary>
internal static class TrafficQuery
{
    /// <returns>Null if absent.</returns>
    public static TimeSpan? Window(ApiContext context) => context.Query.Value("window") switch
    {
        "" => null,
        var text when GoDuration.TryParse(text, out var window) && window >= TimeSpan.FromSeconds(1) => window,
        var text => throw Invalid("window", text, "must be a duration of at least 1s, such as 5m or 24h"),
    };

    /// <returns>The qualified form of NAME or NAMESPACE/NAME; null if absent.</returns>
    public static string? Service(ApiContext context, string parameter) => context.Query.Value(parameter) switch
    {
        "" => null,
        var name when PeeredName.Check(name) is { } reason => throw Invalid(parameter, name, reason),
        var name => QualifiedName.Resolve(context.SingleNamespace, name),
    };

    /// <returns>Null if absent.</returns>
    public static string? Subset(ApiContext context) => context.Query.Value("subset") switch
    {
        "" => null,
        var name when Names.CheckName(name) is { } reason => throw Invalid("subset", name, reason),
        var name => name,
    };

    /// <returns>Null if absent.</returns>
    public static int? Number(ApiContext context, string parameter, int minimum, int maximum) => context.Query.Value(parameter) switch
    {
        "" => null,
        var text when int.TryParse(text, System.Globalization.NumberStyles.None, null, out var n) && n >= minimum && n <= maximum => n,
        var text => throw Invalid(parameter, text, $"must be a number from {minimum} to {maximum}"),
    };

    /// <summary>A parameter without a value is true.</summary>
    public static bool Flag(ApiContext context, string parameter) => context.Query.Value(parameter) switch
    {
        "" => context.Query.Has(parameter),
        var text => GoLiterals.TryParseBool(text, out var flag) ? flag : throw Invalid(parameter, text, "must be true or false"),
    };

    public static ApiException Invalid(string parameter, string value, string reason) =>
        ApiException.BadRequest($"Invalid {parameter}: \"{DisplayText.Of(value)}\" {reason}");

    public static ApiException Unknown(string service) =>
        ApiException.NotFound($"Service \"{service}\" is not registered and has no traffic in this window");
}
