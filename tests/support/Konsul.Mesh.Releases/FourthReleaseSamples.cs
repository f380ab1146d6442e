using System.Net;
using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Releases;

/// <summary>Writes the part of a <see cref="SampleState"/> set that the fourth release added.</summary>
internal sealed class FourthReleaseSamples(AdminClient api, string set)
{
    private readonly List<string> _paths = [];

    private string Kept => $"{set}-kept";

    private string Removed => $"{set}-removed";

    private string ReleaseName => $"{set}-release";

    /// <returns>The API paths that show what was written.</returns>
    public async Task<IReadOnlyList<string>> WriteAsync()
    {
        await WriteConfigSetAsync();
        await WriteRe2PatternAsync();
        await WriteIngressPolicyAsync();
        await WriteGatewayApiPolicyAsync();
        return _paths;
    }

    /// <summary>Rolls the named release back, which must undo both its write and its deletion. It can succeed only once.</summary>
    public async Task AssertReleaseRollsBackAsync()
    {
        await api.SendAsync(HttpMethod.Post, $"/v1/mesh/release/rollback?name={ReleaseName}");

        await api.SendAsync(HttpMethod.Get, $"/v1/config/service-resolver/{Kept}?consistent", expected: HttpStatusCode.NotFound);
        Assert.Equal("4s", await api.FieldAsync("ConnectTimeout", HttpMethod.Get, $"/v1/config/service-resolver/{Removed}?consistent"));
    }

    private async Task WriteConfigSetAsync()
    {
        await api.PutAsync("/v1/config", $$"""{"Kind": "service-resolver", "Name": "{{Removed}}", "ConnectTimeout": "4s"}""");
        await api.SendAsync(HttpMethod.Post, $"/v1/mesh/apply?revision-name={ReleaseName}", $$"""
            {"Entries": [{"Kind": "service-resolver", "Name": "{{Kept}}", "ConnectTimeout": "5s"}],
             "Delete": ["service-resolver/{{Removed}}"], "Cas": {"service-resolver/{{Kept}}": 0} }
            """);
        _paths.AddRange($"/v1/mesh/history/service-resolver/{Kept}", $"/v1/mesh/history/service-resolver/{Removed}");
    }

    private async Task WriteRe2PatternAsync()
    {
        var name = $"{set}-matched";
        await WriteEntryAsync("service-defaults", name, """ "Protocol": "http" """);
        await WriteEntryAsync("service-router", name, """
            "Routes": [{"Match": {"HTTP": {"PathRegex": "/orders/(?P<id>[0-9]+)"} }, "Destination": {"NumRetries": 1} }]
            """);
    }

    private async Task WriteIngressPolicyAsync()
    {
        var name = $"{set}-public";
        await WriteEntryAsync("service-defaults", name, """ "Protocol": "http" """);
        await WriteEntryAsync("service-router", name, $$"""
            "Routes": [{"Destination": {"RegexRewrite": {"Pattern": "/old/(.*)", "Substitution": "/new/$1"} },
                        "Mirrors": [{"Service": "{{set}}", "Percent": 10}, {"Service": "{{set}}-matched"}]}]
            """);
        await WriteEntryAsync("ingress-gateway", name, $$"""
            "Listeners": [{"Port": 8443, "Protocol": "http",
              "TLS": {"Enabled": true, "ClientCAFile": "/etc/konsul/clients.pem", "AllowUnverifiedClients": true},
              "Services": [{"Name": "{{name}}",
                "Edge": {"AllowedSources": ["192.0.2.0/24"], "MaxRequestBytes": 1024, "Compress": true,
                         "Authorizer": {"Service": "{{set}}", "AllowedHeaders": ["Cookie"], "Timeout": "2s"} } }]}]
            """);
    }

    private async Task WriteGatewayApiPolicyAsync()
    {
        var name = $"{set}-public";
        var parent = $$""" "Parent": {"Service": "{{set}}-border", "Datacenter": "dc1", "Cluster": "west"} """;
        var roots = JsonValue.Create(ExternalCa.Root().Pem).ToJsonString();
        await WriteEntryAsync("attached-listeners", name, $$"""
            {{parent}}, "Listeners": [{"Name": "http", "Port": 8082}, {"Name": "tcp", "Port": 5432, "Protocol": "tcp"},
                                      {"Name": "tls", "Port": 8444, "Protocol": "tls", "Hostname": "db.example.com"}]
            """);
        await WriteEntryAsync("attached-route", name, $$"""
            {{parent}}, "Listeners": ["http"],
            "Rules": [{"Splits": [{"Service": "{{name}}", "Weight": 100}], "Edge": {"AllowedSources": ["2001:db8::/32"]} }],
            "Backends": [{"Service": "{{name}}",
                          "TLS": {"Hostname": "app.example.com", "CACertificates": {{roots}}, "SubjectAltNames": ["app.internal"]} }]
            """);
    }

    private async Task WriteEntryAsync(string kind, string name, string fields)
    {
        await api.PutAsync("/v1/config", $$"""{"Kind": "{{kind}}", "Name": "{{name}}", {{fields}} }""");
        _paths.Add($"/v1/config/{kind}/{name}");
    }
}
