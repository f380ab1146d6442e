using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Releases;

/// <summary>Writes the configuration that a sidecar caches, and reads it back from the admin API.</summary>
public static partial class SampleSidecar
{
    /// <summary>A limit that takes an IPv6 network for one client.</summary>
    public const string NetworkLimit = """{"Name": "network", "Key": ["client-ip/64"], "Limit": 1000, "Window": "1s", "Mode": "local"}""";

    public static Task SetProtocolAsync(AdminClient api, string protocol) =>
        api.PutAsync("/v1/config", $$"""{"Kind": "proxy-defaults", "Name": "global", "Config": {"protocol": "{{protocol}}"} }""");

    /// <summary>A route for the caller's sidecar; a rate limit and intentions with a JWT for the callee's.</summary>
    public static async Task WritePoliciesAsync(AdminClient api, TestJwt jwt, string service, string caller)
    {
        var keys = Convert.ToBase64String(Encoding.UTF8.GetBytes(jwt.KeySet));
        await api.PutAsync("/v1/config", $$"""
            {"Kind": "jwt-provider", "Name": "idp", "Audiences": ["app"], "JSONWebKeySet": {"Local": {"JWKS": "{{keys}}"} } }
            """);
        await api.PutAsync("/v1/config", $$"""
            {"Kind": "service-router", "Name": "{{service}}", "Routes": [
              {"Match": {"HTTP": {"PathExact": "/gone"} }, "Response": {"StatusCode": 410} }]}
            """);
        await api.PutAsync("/v1/config", $$"""
            {"Kind": "rate-limit", "Name": "{{service}}", "Limits": [
              {"Name": "one", "Match": {"PathPrefix": "/limited"}, "Limit": 1, "Window": "1h", "Mode": "local"},
              {{NetworkLimit}}]}
            """);
        await api.PutAsync("/v1/config", $$"""
            {"Kind": "service-intentions", "Name": "{{service}}", "JWT": {"Providers": [{"Name": "idp"}]}, "Sources": [
              {"Name": "{{caller}}", "Permissions": [
                {"Action": "deny", "HTTP": {"PathPrefix": "/denied"} },
                {"Action": "allow", "HTTP": {"PathPrefix": "/"} }]}]}
            """);
    }

    /// <summary>One request for each policy, and the status that it gets when repeated.</summary>
    public static KeyValuePair<string, HttpStatusCode>[] Calls(TestJwt jwt)
    {
        var token = $"?access_token={jwt.Sign("ES256", """{"aud": "app", "exp": 4102444800}""")}";
        return
        [
            new("/gone", HttpStatusCode.Gone), new("/", HttpStatusCode.Unauthorized), new($"/denied{token}", HttpStatusCode.Forbidden),
            new($"/limited{token}", HttpStatusCode.TooManyRequests), new($"/{token}", HttpStatusCode.OK),
        ];
    }

    public static async Task WaitUntilCachedAsync(AdminClient api, string service, string cache)
    {
        await api.PutAsync($"/v1/connect/intentions/exact?source=last-change&destination={service}", """{"Action": "deny"}""");
        await Eventually.HoldsAsync("the last change is in the cache", async () =>
            (await File.ReadAllTextAsync(Path.Combine(cache, "resources.bin"), Encoding.Latin1))
                .Contains("last-change", StringComparison.Ordinal));
    }

    public static Task<HashSet<string>> DumpAsync(HttpClient admin) => ApiDump.ReadAsync(admin.GetStringAsync, ["/config_dump", "/certs"]);

    /// <summary>The configuration that must survive a restart from the cache.</summary>
    public static async Task<HashSet<string>> DumpForRestartAsync(HttpClient admin) =>
        [.. (await DumpAsync(admin)).Where(line => !ProcessState().IsMatch(line)), "/config_dump .discovery.fromCache = true"];

    /// <summary>Fields that describe the running process, not its configuration.</summary>
    [GeneratedRegex(@" \.(version|expiresInSeconds|discovery\.(connected\w*|last\w+|fromCache|types\S+\.accepted)) =")]
    private static partial Regex ProcessState();
}
