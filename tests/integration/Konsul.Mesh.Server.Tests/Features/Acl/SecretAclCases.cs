namespace Konsul.Mesh.Server.Tests.Features.Acl;

/// <summary>The <see cref="AclCase"/> of each route of the secrets, database and lease APIs.</summary>
internal static class SecretAclCases
{
    private const string AllDatabases = """database_prefix "" { policy = "write" }""";
    private const string Lease = """{"lease_id":"database/creds/marked/x"}""";

    public static IEnumerable<KeyValuePair<string, AclCase>> All =>
    [
        .. Cases("GET", "secret/data/ secret/subkeys/ secret/metadata/", new("marked", Rule("secret", "read"))),
        .. Cases("LIST", "secret/metadata secret/metadata/", new("", Rule("secret", "read"))),
        .. Cases("GET", "secret/metadata", new("", Rule("secret", "read"))),
        .. Cases("PUT POST PATCH DELETE", "secret/data/ secret/metadata/", new("marked", Rule("secret", "write"))),
        .. Cases("PUT POST", "secret/delete/ secret/undelete/ secret/destroy/", new("marked", Rule("secret", "write"))),
        .. Cases("GET LIST", "database/config database/config/ database/roles database/roles/", new("", AllDatabases)),
        .. Cases("PUT POST DELETE", "database/config/ database/roles/", new("marked", AllDatabases)),
        .. Cases("PUT POST", "sys/leases/lookup sys/leases/renew sys/leases/revoke", new("", Rule("database", "read"), Lease)),
        .. Cases("PUT POST", "sys/leases/revoke/", new("database/creds/marked/x", Rule("database", "read"))),
        .. Cases("GET LIST", "sys/leases/lookup/", new("database/creds/marked", Rule("database", "write"))),
        .. Cases("PUT POST", "sys/leases/revoke-prefix/ sys/leases/revoke-force/", new("database/creds/marked", Rule("database", "write"))),
    ];

    private static string Rule(string resource, string policy) => $$"""{{resource}} "marked" { policy = "{{policy}}" }""";

    private static IEnumerable<KeyValuePair<string, AclCase>> Cases(string methods, string routes, AclCase wanted) =>
        methods.Split(' ').SelectMany(_ => routes.Split(' '), (method, route) => KeyValuePair.Create($"{method} /v1/{route}", wanted));
}
