using System.Globalization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Api.Features.Registration;

/// <summary>Converts check requests to catalog checks, with Consul's default IDs, names and validation.</summary>
public static class CheckTranslator
{
    /// <summary>
    /// Shorter intervals are raised to this, so that one registration cannot keep the server busy. Consul's minimum is 1 s.
    /// </summary>
    public static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(100);

    private const int MaxScriptArgs = 64;

    /// <summary>The checks of one service: "service:id", or "service:id:n" from 1 when there are several.</summary>
    public static IEnumerable<HealthCheck> OfService(ServiceInstance service, IReadOnlyList<CheckRequest> bodies)
    {
        for (var i = 0; i < bodies.Count; i++)
        {
            var ordinal = bodies.Count == 1 ? "" : string.Create(CultureInfo.InvariantCulture, $":{i + 1}");
            var body = bodies[i];
            yield return Translate(body, service.Node) with
            {
                CheckId = Id(body.Id.Length > 0 ? body.Id : $"service:{service.Id}{ordinal}"),
                Name = body.Name.Length > 0 ? body.Name : $"Service '{service.Name}' check",
                ServiceId = service.Id,
                ServiceName = service.Name,
                ServiceTags = service.Tags,
            };
        }
    }

    /// <summary>A check registered by itself; its name is its id unless one is given.</summary>
    public static HealthCheck Alone(CheckRequest body, string node, string requestNamespace = "") =>
        body.Name.Length > 0 ? Standalone(body, node, requestNamespace) : throw MissingName();

    /// <summary>A check of a configuration file, where Consul is content with an ID.</summary>
    public static HealthCheck Declared(CheckRequest body) =>
        body.Name.Length + body.Id.Length > 0 ? Standalone(body, node: "", requestNamespace: "") : throw MissingName();

    /// <summary>Nodes have no namespace, so a check without a service is always in the default one.</summary>
    public static string NamespaceOf(CheckRequest body, string enclosing) =>
        body.ServiceId.Length == 0 ? "" : NamespaceField.Resolve(body.Namespace, enclosing);

    /// <summary>Script checks let any registrant run programs, so the operator must enable them.</summary>
    public static void RefuseScripts(IEnumerable<HealthCheck> checks, bool allowed)
    {
        if (!allowed && checks.Any(c => c.Type == CheckKind.Script))
            throw ApiException.BadRequest("Scripts are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true");
    }

    /// <summary>A check from the catalog API. The registrant reports its status, so it needs no runner.</summary>
    /// <remarks>It is a node check unless it names a service, even if the same request registers one.</remarks>
    public static HealthCheck Reported(CheckRequest body, string node) => new()
    {
        Node = body.Node.Length == 0 || body.Node == node ? node : throw ApiException.BadRequest(
            "Invalid check: Node does not match the registration's node"),
        CheckId = Id(body.Id.Length > 0 ? body.Id : body.Name),
        Name = body.Name,
        Notes = body.Notes,
        Output = body.Output,
        Status = body.Status ?? CheckStatus.Critical,
        ServiceId = body.ServiceId,
        Definition = body.Definition,
    };

    private static ApiException MissingName() => ApiException.BadRequest("Missing check name");

    private static HealthCheck Standalone(CheckRequest body, string node, string requestNamespace)
    {
        var id = Id(body.Id.Length > 0 ? body.Id : body.Name);
        var check = Translate(body, node) with { CheckId = id, Name = body.Name.Length > 0 ? body.Name : id, ServiceId = body.ServiceId };
        return check.InNamespace(NamespaceOf(body, requestNamespace));
    }

    private static HealthCheck Translate(CheckRequest body, string node)
    {
        var definition = body.Definition;
        Validate(body, definition);
        if (definition.Interval > TimeSpan.Zero && definition.Interval < MinInterval)
            definition = definition with { Interval = MinInterval };
        return new HealthCheck
        {
            Node = node,
            CheckId = "",
            Name = "",
            Notes = body.Notes,
            Output = body.Output,
            Status = body.Status ?? CheckStatus.Critical,
            Type = Probed(definition).SingleOrDefault() ?? (IsAlias(definition) ? CheckKind.Alias : CheckKind.Ttl),
            Definition = definition,
        };
    }

    private static void Validate(CheckRequest body, CheckDefinition definition)
    {
        Require(body.Unsupported.Length == 0,
            $"{body.Unsupported} checks are not supported; use HTTP, TCP, UDP, gRPC, H2PING, Args, TTL or an alias");
        var kinds = Probed(definition).ToList();
        var alias = IsAlias(definition);
        Require(kinds.Count < 2, $"only one kind of check can be specified, not {string.Join(" and ", kinds)}");
        Require(definition.Interval == default || definition.Ttl == default, "Interval and TTL cannot both be specified");
        if (kinds.Count == 1)
        {
            Require(!alias, $"an alias check cannot also be a {kinds[0]} check");
            Require(definition.Interval > TimeSpan.Zero, "Interval must be > 0 for Script, HTTP, H2PING, TCP, UDP or gRPC checks");
        }
        else
        {
            Require(definition.Interval == default, "Interval must not be set for TTL or alias checks");
            Require(alias || definition.Ttl > TimeSpan.Zero, "TTL must be > 0 for TTL checks");
            Require(!alias || definition.Ttl == default, "TTL must not be set for alias checks");
        }

        Require(
            !Uri.TryCreate(definition.Http, UriKind.Absolute, out var url) || url.UserInfo.Length == 0,
            "HTTP must not contain a user name or password; set Authorization in Header");
        if (definition.Http.Length > 0)
            Require(IsHttpUrl(definition.Http), $"HTTP \"{JsonValues.Shown(definition.Http)}\" is not an http or https URL");
        RequireAddress("TCP", definition.Tcp);
        RequireAddress("UDP", definition.Udp);
        RequireAddress("H2PING", definition.H2Ping);
        Require(
            definition.Grpc is null || GrpcTarget.TryParse(definition.Grpc, out _), $"GRPC \"{JsonValues.Shown(definition.Grpc ?? "")}\" is not host:port or host:port/service");
        Require(
            definition.ScriptArgs is not { } args || (args.Length <= MaxScriptArgs && args[0].Length > 0 && !args.Any(a => a.Contains('\0', StringComparison.Ordinal))),
            $"Args must be a program and at most {MaxScriptArgs - 1} arguments");
        Require(definition.Method.All(char.IsAsciiLetter), "Method may contain only letters");
        Require(
            definition.FailuresBeforeWarning == 0 || definition.FailuresBeforeCritical == 0 || definition.FailuresBeforeWarning <= definition.FailuresBeforeCritical,
            "FailuresBeforeWarning can't be higher than FailuresBeforeCritical");
        foreach (var (name, values) in definition.Header)
        {
            Require(IsHeaderName(name), $"Header \"{JsonValues.Shown(name)}\" is not a valid header name");
            Require(values.All(v => v.All(c => c is >= ' ' and <= '~')), $"Header \"{name}\" has a value with invalid characters");
        }
    }

    private static bool IsHeaderName(string name) => name.Length > 0 && name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');

    private static string Id(string id) =>
        Names.CheckId(id) is { } wrong ? throw ApiException.BadRequest($"Invalid check: CheckID {wrong}") : id;

    private static bool IsHttpUrl(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var uri) && uri.Scheme is "http" or "https" && uri.Host.Length > 0;

    private static IEnumerable<string> Probed(CheckDefinition definition)
    {
        if (definition.Http.Length > 0)
            yield return CheckKind.Http;
        if (definition.Tcp.Length > 0)
            yield return CheckKind.Tcp;
        if (definition.Udp is not null)
            yield return CheckKind.Udp;
        if (definition.Grpc is not null)
            yield return CheckKind.Grpc;
        if (definition.H2Ping is not null)
            yield return CheckKind.H2Ping;
        if (definition.ScriptArgs is not null)
            yield return CheckKind.Script;
    }

    /// <summary>The check type that a definition implies; empty if none.</summary>
    public static string KindOf(CheckDefinition definition) =>
        Probed(definition).FirstOrDefault() ?? (IsAlias(definition) ? CheckKind.Alias : definition.Ttl > TimeSpan.Zero ? CheckKind.Ttl : "");

    private static bool IsAlias(CheckDefinition definition) => definition.AliasService.Length > 0 || definition.AliasNode.Length > 0;

    private static void RequireAddress(string field, string? text) => Require(
        string.IsNullOrEmpty(text) || (TargetAddress.TryParse(text, out var address) && address.Port > 0), $"{field} \"{JsonValues.Shown(text ?? "")}\" is not host:port");

    private static void Require(bool holds, string otherwise)
    {
        if (!holds)
            throw ApiException.BadRequest($"Invalid check: {otherwise}");
    }
}
