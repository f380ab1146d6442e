using Konsul.Mesh.Http.Messages;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Telemetry.Families;

namespace Konsul.Mesh.Proxy.Core.ExternalAuthorization;

/// <summary>An authorizer's decision. The request is allowed unless there is a denial or an error.</summary>
internal sealed record CheckResult
{
    public LocalReply? Denial { get; private init; }

    /// <summary>Why there is no decision, for the log.</summary>
    public string? Error { get; private init; }

    /// <summary>Whether FailureModeAllow covers the error. A reply that cannot be read may have been a denial.</summary>
    public bool IsUnavailable { get; private init; }

    /// <summary>Replace the request's headers of the same names.</summary>
    public IReadOnlyList<HeaderField> Set { get; init; } = [];

    public IReadOnlyList<HeaderField> Append { get; init; } = [];

    public IReadOnlyList<string> Remove { get; init; } = [];

    public IReadOnlyList<HeaderOption> ResponseHeaders { get; init; } = [];

    /// <summary>A null value removes the parameter.</summary>
    public IReadOnlyList<(string Name, string? Value)> Query { get; init; } = [];

    public static CheckResult Unavailable(string reason) => new() { Error = reason, IsUnavailable = true };

    public static CheckResult Invalid(string reason) => new() { Error = reason };

    public static CheckResult Denied(int status, IEnumerable<HeaderField> headers, byte[] body) => new()
    {
        Denial = new(status, ResponseFlag.UAEX, "denied by external authorization")
        {
            Headers = [.. headers.Where(h => CheckedHeaders.IsValid(h) && !CheckedHeaders.IsReserved(h.Name))],
            Body = status is 204 or 205 or 304 ? [] : body.Length > 0 ? body : null,
            GrpcCode = GrpcStatus.OfHttpStatus(status is 401 or 429 or >= 500 ? status : 403),
        },
    };
}
