using System.Net;
using Konsul.Mesh.Model.Catalog;

namespace Konsul.Mesh.Proxy.Control;

/// <param name="Status">Null when there was no response.</param>
/// <param name="Reason">Empty on success.</param>
internal readonly record struct ApiResult(HttpStatusCode? Status, string Reason)
{
    public string Body { get; init; } = "";

    /// <summary>The catalog node that holds the registration.</summary>
    public string? Node { get; init; }

    /// <summary>Null unless the response confirms a registration.</summary>
    public RegistrationVersion? Version { get; init; }

    /// <summary>X-Consul-Index, for the next blocking query.</summary>
    public string? Index { get; init; }

    public bool IsSuccess => Status is >= HttpStatusCode.OK and < HttpStatusCode.MultipleChoices;

    /// <summary>Another server may succeed.</summary>
    public bool IsServerFault => Status is null or >= HttpStatusCode.InternalServerError;
}
