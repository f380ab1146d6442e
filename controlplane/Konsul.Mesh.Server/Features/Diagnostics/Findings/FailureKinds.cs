namespace Konsul.Mesh.Server.Features.Diagnostics.Findings;

/// <summary>The ways in which calls fail, as far as traffic reports tell them apart.</summary>
[Flags]
internal enum FailureKinds
{
    None = 0,

    /// <summary>By an intention or a JWT requirement.</summary>
    Denied = 1,
    RateLimited = 2,

    /// <summary>By external authorization.</summary>
    Unauthorized = 4,

    /// <summary>The caller's proxy had no route or no endpoint.</summary>
    Unrouted = 8,

    /// <summary>Any other failure that a proxy produces, such as a timeout.</summary>
    Error = 16,

    /// <summary>Any other 4xx response.</summary>
    ClientError = 32,

    /// <summary>A 5xx response of the app, or its gRPC equivalent.</summary>
    AppError = 64,

    /// <summary>A change causes these only by sending a request to the wrong place, or by editing it.</summary>
    OfTheApp = AppError | ClientError,

    /// <summary>What a service does to the calls that it does not admit.</summary>
    Refused = Denied | RateLimited | Unauthorized,
    All = Refused | Unrouted | Error | OfTheApp,
}
