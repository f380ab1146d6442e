namespace Konsul.Mesh.Bench.Pairs;

/// <summary>
/// A gateway sends each request's path and token to an HTTP authorizer, and passes the user that it names on to the app. The app's nginx
/// is also the authorizer. HAProxy has no such feature of its own, so a Lua action makes the call with its built-in HTTP client.
/// </summary>
internal static class AuthorizerRules
{
    public const string DeniedPath = "/api/admin";
    public const string User = "alice";

    public const string NginxLocations = $$"""
        location {{PathPrefix}}/ { add_header X-User {{User}}; return 200; }
        location {{PathPrefix}}{{DeniedPath}} { return 403; }
        """;

    public const string HaProxyFrontend = """
        http-request lua.check
          http-request return status 403 content-type text/plain string "denied" unless { var(txn.user) -m found }
          http-request set-header x-user %[var(txn.user)]
        """;

    private const string PathPrefix = "/check";

    public static string ConfigEntry(int authorizerPort) => $$"""
        {"Kind": "service-defaults", "Name": "web", "EnvoyExtensions": [{"Name": "builtin/ext-authz", "Arguments": {"Config": {
          "HttpService": {
            "Target": {"URI": "127.0.0.1:{{authorizerPort}}", "Timeout": "10s"}, "PathPrefix": "{{PathPrefix}}",
            "AuthorizationResponse": {"AllowedUpstreamHeaders": [{"Exact": "x-user"}]}
          }
        } } }]}
        """;

    /// <returns>The line of HAProxy's global section that loads it.</returns>
    public static string WriteHaProxyScript(PairSetup setup)
    {
        var path = Path.Combine(setup.Folder, "check.lua");
        File.WriteAllText(path, $$"""
            core.register_action("check", {"http-req"}, function(txn)
              local token = txn.sf:req_fhdr("authorization")
              local reply = core.httpclient():get{
                url = "http://127.0.0.1:{{setup.AppPort}}{{PathPrefix}}" .. txn.sf:pathq(),
                headers = {authorization = {token} },
              }
              if reply and reply.status == 200 then
                txn:set_var("txn.user", reply.headers["x-user"][0])
              end
            end)
            """);
        return $"lua-load {path}";
    }
}
