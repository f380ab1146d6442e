using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>A service that allows or denies requests by Envoy's protocol for external authorization. A failed check gets 403.</summary>
public sealed record RouteAuthorizer
{
    /// <summary>The upper limit of <see cref="MaxBodyBytes"/>.</summary>
    public const int BodyBytesLimit = 1024 * 1024;

    /// <summary>Names the service.</summary>
    /// <field default="required"/>
    public string Service { get; init => field = value ?? ""; } = "";

    /// <summary>Selects the HTTP check or the gRPC check.</summary>
    /// <field default="`http`" values="http grpc"/>
    public string Protocol { get; init => field = value ?? ""; } = "";

    /// <summary>Goes in front of the request's path in an HTTP check.</summary>
    public string PathPrefix { get; init => field = value ?? ""; } = "";

    /// <summary>
    /// Lists the request headers that an HTTP check has besides <c>Host</c> and <c>Authorization</c>. A gRPC check has them all.
    /// </summary>
    public ImmutableArray<string> AllowedHeaders { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Lists the headers that the authorizer may set for the app. A client's own headers of these names are removed.</summary>
    public ImmutableArray<string> AllowedResponseHeaders { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Sends the request body too, and refuses a larger one with 413. It may be up to 1 MiB.</summary>
    /// <field default="no body"/>
    public int MaxBodyBytes { get; init; }

    /// <summary>Limits the time of a check.</summary>
    /// <field default="`5s`"/>
    public TimeSpan Timeout { get; init; }
}
