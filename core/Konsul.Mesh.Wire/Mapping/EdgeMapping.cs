using System.Collections.Immutable;
using Konsul.Mesh.Model.ConfigEntries.Parts;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Wire.Mapping;

/// <summary>Maps the edge policy of a gateway's route or host.</summary>
internal static class EdgeMapping
{
    public static V1.EdgePolicy? ToWire(EdgePolicy? policy)
    {
        if (policy is null)
            return null;

        var wire = new V1.EdgePolicy { AllowedSources = { policy.AllowedSources }, Authorizer = ToWire(policy.Authorizer) };
        if (policy.MaxRequestBytes is { } limit)
            wire.MaxRequestBytes = limit;
        if (policy.Compress is { } compresses)
            wire.Compress = compresses;
        if (policy.BasicAuth is { } basicAuth)
            wire.BasicAuth = new() { UserFile = basicAuth.UserFile, Realm = basicAuth.Realm };
        return wire;
    }

    public static EdgePolicy? Read(ResourceFields fields, string at, V1.EdgePolicy? wire)
    {
        if (wire is null)
            return null;

        if (wire.AllowedSources.Select(AddressRanges.Check).FirstOrDefault(reason => reason is not null) is { } invalid)
            fields.Fail($"{at}.allowed_sources", invalid);
        return new EdgePolicy
        {
            AllowedSources = [.. wire.AllowedSources],
            MaxRequestBytes = wire.HasMaxRequestBytes ? wire.MaxRequestBytes : null,
            Compress = wire.HasCompress ? wire.Compress : null,
            BasicAuth = Read(fields, $"{at}.basic_auth", wire.BasicAuth),
            Authorizer = Read(fields, $"{at}.authorizer", wire.Authorizer),
        };
    }

    private static BasicAuthentication? Read(ResourceFields fields, string at, V1.BasicAuthentication? wire)
    {
        if (wire is null)
            return null;

        if (wire.Realm.AsSpan().ContainsAnyExceptInRange(' ', '~'))
            fields.Fail($"{at}.realm", "must be printable ASCII");
        return new BasicAuthentication { UserFile = wire.UserFile, Realm = wire.Realm };
    }

    private static V1.RouteAuthorizer? ToWire(RouteAuthorizer? authorizer) => authorizer is null ? null : new()
    {
        Service = authorizer.Service,
        Grpc = authorizer.Protocol == "grpc",
        PathPrefix = authorizer.PathPrefix,
        AllowedHeaders = { authorizer.AllowedHeaders },
        AllowedResponseHeaders = { authorizer.AllowedResponseHeaders },
        MaxBodyBytes = (uint)authorizer.MaxBodyBytes,
        TimeoutMs = (uint)Math.Ceiling(authorizer.Timeout.TotalMilliseconds),
    };

    private static RouteAuthorizer? Read(ResourceFields fields, string at, V1.RouteAuthorizer? wire)
    {
        return wire is null ? null : new RouteAuthorizer
        {
            Service = fields.Text($"{at}.service", wire.Service),
            Protocol = wire.Grpc ? "grpc" : "",
            PathPrefix = fields.Path($"{at}.path_prefix", wire.PathPrefix),
            AllowedHeaders = Names("allowed_headers", wire.AllowedHeaders),
            AllowedResponseHeaders = Names("allowed_response_headers", wire.AllowedResponseHeaders),
            MaxBodyBytes = fields.Number($"{at}.max_body_bytes", wire.MaxBodyBytes, 0, RouteAuthorizer.BodyBytesLimit),
            Timeout = fields.Milliseconds($"{at}.timeout_ms", wire.TimeoutMs, least: 0),
        };

        ImmutableArray<string> Names(string field, IEnumerable<string> names) =>
            [.. names.Select(name => fields.Visible($"{at}.{field}", name))];
    }
}
