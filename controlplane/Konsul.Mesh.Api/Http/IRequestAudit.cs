using Konsul.Mesh.Api.Errors;

namespace Konsul.Mesh.Api.Http;

/// <summary>The audit log's view of one HTTP request. A feature of the request; absent when auditing is off.</summary>
public interface IRequestAudit
{
    /// <summary>Whether the request is refused while the log cannot be written.</summary>
    bool IsSensitive { get; }

    /// <summary>The request has a route, and is about to be authorized.</summary>
    void Routed(ApiContext context);

    /// <summary>Names a resource and has the request recorded, even if its route usually is not.</summary>
    void AddResource(string resource, bool sensitive);

    /// <exception cref="ApiException">503: the request is sensitive and cannot be recorded.</exception>
    ValueTask BeforeHandlerAsync();

    /// <exception cref="ApiException">503: the request is sensitive and cannot be recorded.</exception>
    ValueTask BeforeForwardingAsync(string datacenter);

    /// <exception cref="ApiException">503: the request is sensitive and cannot be recorded.</exception>
    ValueTask BeforeResponseAsync(int status);

    /// <summary>The client left or the response was cut off, so the status does not tell the outcome.</summary>
    void Interrupted();
}
