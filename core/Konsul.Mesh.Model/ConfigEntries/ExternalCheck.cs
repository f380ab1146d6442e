using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Model.ConfigEntries;

/// <summary>One <c>builtin/ext-authz</c> extension, as <see cref="ExternalCheckReader"/> reads it.</summary>
public sealed record ExternalCheck
{
    public const string ExtensionName = "builtin/ext-authz";

    /// <summary>As JSON, which is how proxies receive the check.</summary>
    public string Arguments { get; init; } = "{}";

    /// <summary>Why the extension cannot be used. Such a check denies every request.</summary>
    public ConfigEntryException? Error { get; init; }

    /// <summary>Whether it comes from proxy-defaults.</summary>
    public bool IsMeshWide { get; init; }

    /// <summary>Whether ProxyType names gateways.</summary>
    public bool IsForGateways { get; init; }

    public bool IsGrpc { get; init; }

    /// <summary>The qualified name of an authorizer in the mesh; empty for one on the loopback interface.</summary>
    public string Service { get; init; } = "";

    /// <summary>Null for an authorizer in the mesh.</summary>
    public Uri? Uri { get; init; }

    public string Target => Uri is null ? Service : $"{Uri.Host}:{Uri.Port}";

    /// <summary>The host of the route that tells a proxy the cluster of <see cref="Service"/>. No Host header can contain it.</summary>
    public string RouteHost => $"ext-authz/{Service.ToLowerInvariant()}";

    public TimeSpan Timeout { get; init; }

    public int StatusOnError { get; init; } = 403;

    public bool FailureModeAllow { get; init; }

    public string StatPrefix { get; init; } = "";

    public string Authority { get; init; } = "";

    public string PathPrefix { get; init; } = "";

    /// <summary>Zero sends no body.</summary>
    public int MaxRequestBytes { get; init; }

    public bool AllowPartialMessage { get; init; }

    public bool PackAsBytes { get; init; }

    /// <summary>For gRPC, the InitialMetadata.</summary>
    public ImmutableArray<(string Name, string Value)> HeadersToAdd { get; init; } = [];

    public HeaderNameList? AllowedHeaders { get; init; }

    public HeaderNameList? AllowedUpstreamHeaders { get; init; }

    public HeaderNameList? AllowedUpstreamHeadersToAppend { get; init; }

    public HeaderNameList? AllowedClientHeaders { get; init; }

    public HeaderNameList? AllowedClientHeadersOnSuccess { get; init; }

    internal string Path { get; init; } = "";

    internal ImmutableArray<SettingWarning> Warnings { get; init; } = [];

    internal IEnumerable<HeaderNameList> Lists => new[]
    {
        AllowedHeaders, AllowedUpstreamHeaders, AllowedUpstreamHeadersToAppend, AllowedClientHeaders, AllowedClientHeadersOnSuccess,
    }.OfType<HeaderNameList>();

    internal IEnumerable<(string Path, string Pattern)> Patterns => Lists.SelectMany(list => list.Patterns);

    /// <summary>The check of a single route. It always passes on the cookies with which an authorizer renews a session.</summary>
    public static ExternalCheck Of(RouteAuthorizer authorizer) => new()
    {
        Service = authorizer.Service,
        IsGrpc = authorizer.Protocol == "grpc",
        Timeout = authorizer.Timeout > TimeSpan.Zero ? authorizer.Timeout : TimeSpan.FromSeconds(5),
        PathPrefix = authorizer.PathPrefix,
        MaxRequestBytes = authorizer.MaxBodyBytes,
        AllowedHeaders = new(authorizer.AllowedHeaders),
        AllowedUpstreamHeaders = authorizer.AllowedResponseHeaders.IsEmpty ? null : new(authorizer.AllowedResponseHeaders),
        AllowedClientHeadersOnSuccess = new(["Set-Cookie"]),
    };
}
