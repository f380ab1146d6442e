using System.Security.Cryptography;
using System.Text;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Proxy.Core.Tests.Http.Http1;
using Konsul.Mesh.Proxy.Core.Tests.Tracing;
using Konsul.Mesh.TestKit;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath.Harness;

/// <summary>
/// An HTTP authorizer whose reply the path selects. Every reply has a digest of the check in x-seen, so a comparison of what the app and
/// the client receive also compares what the authorizer received.
/// </summary>
internal sealed class ScriptedAuthorizer : IDisposable
{
    private static readonly Dictionary<string, (string Head, string Body)> Replies = new()
    {
        ["/cookies"] = ("200 OK\r\ncookie: b=2\r\ncookie: c=3\r\nset-cookie: d=4\r\ndate: then", ""),
        ["/unusual"] = ("200 OK\r\nx-user: K\u00f6ln\r\nx_empty: \r\nx-edit: " + new string('a', 20_000), ""),
        ["/remove"] = ("200 OK\r\nx-envoy-auth-headers-to-remove: authorization, x-edit, host, content-length", ""),
        ["/deny"] = ("401 Unauthorized\r\nwww-authenticate: Basic\r\ndate: then\r\ncontent-type: a/b", "log in"),
        ["/deny-empty"] = ("204 No Content", ""),
        ["/deny-large"] = ("403 Forbidden", LaneRun.Body(60_000)),
        ["/fail"] = ("500 Oops", ""),
    };

    private readonly SemaphoreSlim _hanging = new(0);
    private readonly RawApp _app;

    public ScriptedAuthorizer() => _app = RawApp.Start(ServeAsync);

    /// <summary>Waits for a check of the path /hang, which gets no reply.</summary>
    public async Task HangsAsync() => Assert.True(await _hanging.WaitAsync(Eventually.DefaultTimeout));

    /// <param name="readsBodies">Whether the check gets the start of each request body.</param>
    public ExternalCheck Check(bool readsBodies = false) => ExternalCheckReader.Compile(
        $$"""
        {"Config": {
          {{(readsBodies ? """ "WithRequestBody": {"MaxRequestBytes": 8, "AllowPartialMessage": true}, """ : "")}}
          "StatPrefix": "scripted",
          "HttpService": {
            "Target": {"URI": "127.0.0.1:{{_app.Port}}", "Timeout": "60s"},
            "AuthorizationRequest": {"AllowedHeaders": [{"Prefix": "x-"}, {"Exact": "cookie"}, {"Exact": "accept"}]},
            "AuthorizationResponse": {
              "AllowedUpstreamHeaders": [{"Exact": "x-user"}, {"Exact": "x-seen"}, {"Exact": "x-empty"}],
              "AllowedUpstreamHeadersToAppend": [{"Exact": "cookie"}, {"Exact": "x-edit"}],
              "AllowedClientHeadersOnSuccess": [{"Exact": "set-cookie"}]
            }
          }
        } }
        """,
        "api",
        isMeshWide: true);

    /// <summary>Adds the check to a sidecar's present intentions, or to an ingress gateway.</summary>
    public Task GuardAsync(Sidecar proxy, bool readsBodies = false) => proxy.MustApplyAsync(s => s.Gateway is { } gateway
        ? s with { Gateway = gateway with { Checks = [Check(readsBodies)] } }
        : s with { Intentions = s.Intentions.With([Check(readsBodies)]) });

    public void Dispose()
    {
        _app.Dispose();
        _hanging.Dispose();
    }

    private async Task ServeAsync(RawApp.Connection connection)
    {
        var proxy = new MessageStream(connection.Stream);
        while (await proxy.ReadAsync() is { } check)
        {
            var (method, path) = (check.Head.Split(' ')[0], check.Head.Split(' ')[1]);
            if (path == "/hang")
            {
                _hanging.Release();
                continue;
            }

            var (head, body) = Replies.GetValueOrDefault(method == "DELETE" ? "/deny" : path, ("200 OK\r\nx-user: alice", ""));
            var text = TracingComparisonTests.MaskIds($"{check}");
            var seen = Convert.ToHexString(SHA256.HashData(Encoding.Latin1.GetBytes(text)))[..16];
            await proxy.WriteAsync($"HTTP/1.1 {head}\r\nx-seen: {seen}\r\ncontent-length: {body.Length}\r\n\r\n");
            await proxy.WriteAsync(method == "HEAD" ? "" : body);
        }
    }
}
