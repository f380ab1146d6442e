using Konsul.Mesh.Model.ConfigEntries.Parts;

namespace Konsul.Mesh.Formats.GatewayApi;

/// <summary>What RouteFilters, or an ExternalAuth filter, add to a rule. A member is null if they do not set it.</summary>
public sealed record RouteFilterSpec
{
    public IReadOnlyList<string>? AllowedSources { get; init; }

    public long? MaxRequestBytes { get; init; }

    public bool? Compress { get; init; }

    public RegexRewrite? RegexRewrite { get; init; }

    /// <summary>Ranks the rule among those that match a path by a regex. The greater one wins.</summary>
    public int? RegexPriority { get; init; }

    public TimeSpan? IdleTimeout { get; init; }

    public BasicAuthSpec? BasicAuth { get; init; }

    /// <summary>The check lacks its service until the backend is resolved.</summary>
    public (RouteSpec.Reference Backend, RouteAuthorizer Check)? ExternalAuth { get; init; }

    /// <param name="authorizer">The catalog service of <see cref="ExternalAuth"/>'s backend.</param>
    /// <param name="userFile">Where the gateway finds the Secret of <see cref="BasicAuth"/>.</param>
    /// <returns>Null if the filters only change the rule's routing.</returns>
    public EdgePolicy? ToPolicy(string authorizer, string userFile) =>
        this is { AllowedSources: null, MaxRequestBytes: null, Compress: null, BasicAuth: null, ExternalAuth: null } ? null : new()
        {
            AllowedSources = [.. AllowedSources ?? []],
            MaxRequestBytes = MaxRequestBytes,
            Compress = Compress,
            BasicAuth = BasicAuth is null ? null : new() { UserFile = userFile, Realm = BasicAuth.Realm },
            Authorizer = ExternalAuth is var (_, check) ? check with { Service = authorizer } : null,
        };

    /// <param name="field">That of the reference to <paramref name="other"/>.</param>
    /// <exception cref="SpecException">Both set a member. Letting one win could drop a restriction unnoticed.</exception>
    public RouteFilterSpec With(RouteFilterSpec other, string field)
    {
        return new()
        {
            AllowedSources = Either(AllowedSources, other.AllowedSources, "allowedSources"),
            MaxRequestBytes = Either(MaxRequestBytes, other.MaxRequestBytes, "maxRequestBytes"),
            Compress = Either(Compress, other.Compress, "compress"),
            RegexRewrite = Either(RegexRewrite, other.RegexRewrite, "regexRewrite"),
            RegexPriority = Either(RegexPriority, other.RegexPriority, "regexPriority"),
            IdleTimeout = Either(IdleTimeout, other.IdleTimeout, "idleTimeout"),
            BasicAuth = Either(BasicAuth, other.BasicAuth, "basicAuth"),
            ExternalAuth = Either(ExternalAuth, other.ExternalAuth, "externalAuth"),
        };

        T Either<T>(T own, T theirs, string name) => own is not null && theirs is not null
            ? throw new SpecException(field, $"another filter of the rule sets {name} too", "IncompatibleFilters")
            : own ?? theirs;
    }
}
