using System.Collections.Immutable;

namespace Konsul.Mesh.Model.ConfigEntries.Parts;

/// <summary>What a gateway requires of the requests from outside the mesh, and whether it compresses their responses.</summary>
public sealed record EdgePolicy
{
    /// <summary>
    /// Lists the addresses and CIDR ranges of the clients to admit. Other clients get 403, or lose their TCP connection. An empty list is
    /// refused.
    /// </summary>
    /// <field default="every client"/>
    public ImmutableArray<string> AllowedSources { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>Limits the size of a request body. A larger one gets 413, and 0 means no limit.</summary>
    /// <field default="the gateway's `--max-request-bytes`"/>
    public long? MaxRequestBytes { get; init; }

    /// <summary>Compresses text responses with gzip for the clients that accept it.</summary>
    /// <field default="the gateway's `--compress`"/>
    public bool? Compress { get; init; }

    /// <summary>Requires a user name and a password, which the app does not receive.</summary>
    public BasicAuthentication? BasicAuth { get; init; }

    /// <summary>Asks another service whether to allow each request.</summary>
    public RouteAuthorizer? Authorizer { get; init; }

    /// <summary>Whether a gateway that ignored it would admit requests that it must refuse.</summary>
    public bool RestrictsAccess() => !AllowedSources.IsEmpty || BasicAuth is not null || Authorizer is not null;
}
