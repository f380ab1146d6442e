using System.Net;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Releases;

/// <summary>Writes the part of a <see cref="SampleState"/> set that the fifth release added.</summary>
internal sealed class FifthReleaseSamples(AdminClient api, string set)
{
    private readonly List<string> _paths = [];

    /// <summary>The API paths that show what was written.</summary>
    public IReadOnlyList<string> Paths => _paths;

    /// <returns>The login of the person who made the set's named changes.</returns>
    public async Task<SampleSignOn> WriteAsync()
    {
        var signOn = await SignOnAsync();
        using var person = api.WithToken(signOn.Token);
        await WriteNamedChangesAsync(person);
        await WritePasswordRulesAsync();
        await WriteMySqlAsync();
        return signOn;
    }

    private static string Resolver(string name, string connectTimeout) =>
        $$"""{"Kind": "service-resolver", "Name": "{{name}}", "ConnectTimeout": "{{connectTimeout}}"}""";

    private async Task<SampleSignOn> SignOnAsync()
    {
        var method = $"{set}-sso";
        await using var provider = await SampleProvider.StartAsync();
        await SampleSignOn.WriteMethodAsync(api, provider, method);
        _paths.Add($"/v1/acl/auth-method/{method}");
        return await SampleSignOn.LogInAsync(api, method);
    }

    /// <summary>Uses each of the six commands that have version 5 if they carry a person's name.</summary>
    private async Task WriteNamedChangesAsync(AdminClient person)
    {
        var name = $"{set}-personal";
        await person.PutAsync("/v1/config", Resolver(name, connectTimeout: "1s"));
        await person.SendAsync(HttpMethod.Delete, $"/v1/config/service-resolver/{name}");
        await person.SendAsync(HttpMethod.Post, "/v1/mesh/apply", $$"""{"Entries": [{{Resolver(name, connectTimeout: "2s")}}]}""");

        var intention = $"/v1/connect/intentions/exact?source=web&destination={name}";
        await person.PutAsync(intention, """{"Action": "allow"}""");
        await person.SendAsync(HttpMethod.Delete, intention);

        var rollout = await person.FieldAsync("ID", HttpMethod.Post, "/v1/mesh/rollouts", $$"""
            {"Duration": "30m", "Entries": [{{Resolver(name, connectTimeout: "3s")}}]}
            """);
        await person.SendAsync(HttpMethod.Post, $"/v1/mesh/rollout/{rollout}?action=promote");
        _paths.AddRange($"/v1/mesh/history/service-resolver/{name}", $"/v1/mesh/history/service-intentions/{name}");
    }

    private async Task WritePasswordRulesAsync()
    {
        const string Edge = """ "Edge": {"BasicAuth": {"UserFile": "/etc/konsul/users", "Realm": "Staff"} } """;
        var name = $"{set}-staff";
        var parent = $$""" "Parent": {"Service": "{{set}}-office", "Datacenter": "dc1", "Cluster": "west"} """;
        await WriteEntryAsync("service-defaults", name, """ "Protocol": "http" """);
        await WriteEntryAsync("ingress-gateway", name, $$"""
            "Listeners": [{"Port": 8083, "Protocol": "http", "Services": [{"Name": "{{name}}", {{Edge}} }]}]
            """);
        await WriteEntryAsync("attached-listeners", name, $$"""{{parent}}, "Listeners": [{"Name": "http", "Port": 8084}]""");
        await WriteEntryAsync("attached-route", name, $$"""
            {{parent}}, "Listeners": ["http"], "Rules": [{"Splits": [{"Service": "{{name}}", "Weight": 100}], {{Edge}} }]
            """);
    }

    private async Task WriteMySqlAsync()
    {
        var name = $"{set}-mysql";
        var connection = SampleMySql.Connection("db.invalid:3306");
        connection["verify_connection"] = false;
        connection["allowed_roles"] = $"{set}-*";
        connection["max_open_connections"] = 7;
        connection["max_idle_connections"] = 2;
        connection["max_connection_lifetime"] = "90s";
        connection["tls_ca"] = ExternalCa.Root().Pem;
        connection["tls_server_name"] = "db.example.com";
        var (connectionPath, rolePath) = ($"/v1/database/config/{name}", $"/v1/database/roles/{name}");

        await api.SendAsync(HttpMethod.Post, connectionPath, connection.ToJsonString(), HttpStatusCode.NoContent);
        await api.SendAsync(HttpMethod.Post, rolePath, SampleMySql.Role(name).ToJsonString(), HttpStatusCode.NoContent);
        _paths.AddRange(connectionPath, rolePath);
    }

    private async Task WriteEntryAsync(string kind, string name, string fields)
    {
        await api.PutAsync("/v1/config", $$"""{"Kind": "{{kind}}", "Name": "{{name}}", {{fields}} }""");
        _paths.Add($"/v1/config/{kind}/{name}");
    }
}
