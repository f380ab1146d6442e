namespace Konsul.Mesh.Contracts.Errors;

/// <summary>
/// Why a request failed. The code is stable, whereas the text of the response is for people. An error that has no specific code gets the
/// general one of its status, and a later release may give it a specific one.
/// </summary>
public static class ApiErrorCode
{
    /// <summary>The request is invalid. This is the general code of status 400.</summary>
    public const string BadRequest = "bad-request";

    /// <summary>The caller may not do this. This is the general code of the statuses 401 and 403.</summary>
    public const string PermissionDenied = "permission-denied";

    /// <summary>The route exists, but the object does not. This is the general code of status 404.</summary>
    public const string NotFound = "not-found";

    /// <summary>The route does not take this method. This is the general code of status 405.</summary>
    public const string MethodNotAllowed = "method-not-allowed";

    /// <summary>The request conflicts with a concurrent change or a running rollout. This is the general code of status 409.</summary>
    public const string Conflict = "conflict";

    /// <summary>What the request needs is no longer kept. This is the general code of status 410.</summary>
    public const string Gone = "gone";

    /// <summary>The request exceeds a limit on its size. This is the general code of status 413.</summary>
    public const string TooLarge = "too-large";

    /// <summary>A limit on requests or running work is reached. This is the general code of status 429.</summary>
    public const string TooManyRequests = "too-many-requests";

    /// <summary>The server could not carry out the request. This is the general code of status 500.</summary>
    public const string ServerError = "server-error";

    /// <summary>The server cannot serve the request now. This is the general code of status 503.</summary>
    public const string Unavailable = "unavailable";

    /// <summary>
    /// The server has no such path, perhaps because it is older than the client. A sidecar's agent API gives this code for all of
    /// `/v1/mesh`, which it does not relay. The status is 404.
    /// </summary>
    public const string UnknownRoute = "unknown-route";

    /// <summary>The datacenter that handles the request does not know the token. The status is 403.</summary>
    public const string UnknownToken = "unknown-token";

    /// <summary>The route needs ACLs, which are switched off. The status is 401.</summary>
    public const string AclDisabled = "acl-disabled";

    /// <summary>The server does not know the kind of config entry that the path or a key names. The status is 400.</summary>
    public const string UnknownConfigKind = "unknown-config-kind";

    /// <summary>The write would route calls between services of different protocols. The status is 400.</summary>
    public const string InconsistentProtocols = "inconsistent-protocols";

    /// <summary>
    /// Another server or datacenter must be upgraded first. The header `X-Konsul-Error-Feature` names the feature that it lacks. The status
    /// is 503.
    /// </summary>
    public const string FeatureUnavailable = "feature-unavailable";

    /// <summary>The write does not fit into the quota of the servers' state. Deletions still work. The status is 507.</summary>
    public const string QuotaExceeded = "quota-exceeded";

    /// <summary>The servers have no leader. The status is 500 or 503.</summary>
    public const string NoLeader = "no-leader";

    /// <summary>The datacenter that must handle the request cannot be reached. The status is 500.</summary>
    public const string DatacenterUnreachable = "datacenter-unreachable";

    /// <summary>The node agent or sidecar that relays the request cannot reach a server. The status is 503.</summary>
    public const string ServerUnreachable = "server-unreachable";

    /// <summary>The general code of an error status.</summary>
    public static string ForStatus(int status) => status switch
    {
        401 or 403 => PermissionDenied,
        404 => NotFound,
        405 => MethodNotAllowed,
        409 => Conflict,
        410 => Gone,
        413 => TooLarge,
        429 => TooManyRequests,
        503 => Unavailable,
        >= 500 => ServerError,
        _ => BadRequest,
    };
}
