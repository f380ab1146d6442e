using System.Collections.Concurrent;
using System.Net;
using Google.Protobuf;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Konsul.Mesh.Settings.Tests.ExternalAuthorization;

/// <summary>An HTTP and gRPC authorizer whose reply the Authorization header selects, and an app that echoes requests.</summary>
internal sealed class FakeAuthorizer : IAsyncDisposable
{
    /// <summary>CheckResponses as protobuf.js encodes them from Envoy's own .proto files.</summary>
    private static readonly Dictionary<string, string> Responses = new()
    {
        ["alice"] = "CgIIABpQEhUKDwoGeC11c2VyEgVhbGljZRICCAESDgoMCgd4LW90aGVyEgExKg1hdXRob3JpemF0aW9uKgRob3N0MhIKEAoJeC1jaGVja2VkEgN5ZXM=",
        ["anonymous"] = "CgA=",
        ["query"] = "Gg06CAoBdRIDYSBiQgF0",
        ["newline"] = "GhUSEwoRCgZ4LXVzZXISB2ENCmI6IGM=",
        ["bare"] = "CgIIBw==",
        ["deny"] = "CgIIEBI6CgMIkQMSGwoZChB3d3ctYXV0aGVudGljYXRlEgVCYXNpYxIOCgwKBXgtd2h5GgN3aG8aBmxvZyBpbg==",
    };

    private readonly List<ListenOptions> _listeners = [];
    private readonly WebApplication _host;
    private int _appRequests;

    public FakeAuthorizer()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrel(kestrel =>
        {
            for (var i = 0; i < 3; i++)
                kestrel.Listen(IPAddress.Loopback, 0, _listeners.Add);
            _listeners[1].Protocols = HttpProtocols.Http2;
        });
        _host = builder.Build();
        _host.Run(http => http.Connection.LocalPort == AppPort ? EchoAsync(http) : CheckAsync(http));
    }

    public int AppPort => _listeners[2].IPEndPoint!.Port;

    public int AppRequests => _appRequests;

    public ConcurrentQueue<(string Head, ByteString Body)> Checks { get; } = [];

    /// <summary>The values of a nested length-delimited field.</summary>
    public static IEnumerable<ByteString> Fields(ByteString message, params int[] path)
    {
        using var input = message.CreateCodedInput();
        List<ByteString> found = [];
        while (input.ReadTag() is > 0 and var tag)
        {
            if (tag >> 3 == path[0])
                found.Add(input.ReadBytes());
            else
                input.SkipLastField();
        }

        return path.Length == 1 ? found : found.SelectMany(inner => Fields(inner, path[1..]));
    }

    public static Dictionary<string, string> HeadersOf(ByteString check) =>
        Fields(check, 1, 4, 2, 3).ToDictionary(h => Fields(h, 1).Single().ToStringUtf8(), h => Fields(h, 2).Single().ToStringUtf8());

    public int Port(bool isGrpc) => _listeners[isGrpc ? 1 : 0].IPEndPoint!.Port;

    public Task StartAsync() => _host.StartAsync();

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    private static string Lines(IHeaderDictionary headers) => string.Concat(headers.Select(h => $"{h.Key.ToLowerInvariant()}={h.Value}\n"));

    private async Task EchoAsync(HttpContext http)
    {
        Interlocked.Increment(ref _appRequests);
        (http.Response.Headers["user"], http.Response.Headers.CacheControl) = (http.Request.Headers["x-user"], "max-age=600");
        if (http.Features.Get<IHttpUpgradeFeature>() is { IsUpgradableRequest: true } upgrade)
        {
            http.Response.Headers.Upgrade = http.Request.Headers.Upgrade;
            await upgrade.UpgradeAsync();
            return;
        }

        var body = await ByteString.FromStreamAsync(http.Request.Body);
        if (http.Features.Get<IHttpRequestTrailersFeature>() is { Available: true } feature)
            http.Response.Headers["trailers"] = string.Join(' ', feature.Trailers.Keys);
        await http.Response.Body.WriteAsync(body.Memory);
    }

    private async Task CheckAsync(HttpContext http)
    {
        var (request, response, isGrpc) = (http.Request, http.Response, http.Connection.LocalPort == Port(isGrpc: true));
        var body = ByteString.CopyFrom((await ByteString.FromStreamAsync(request.Body)).Span[(isGrpc ? 5 : 0)..]);
        Checks.Enqueue(($"{request.Method} {request.Path}{request.QueryString}\n{Lines(request.Headers)}", body));
        var who = (isGrpc ? HeadersOf(body).GetValueOrDefault("authorization") : (string?)request.Headers.Authorization)
            ?? (request.Query.ContainsKey("public") ? "anonymous" : "deny");
        if (who == "hang")
            await Task.Delay(Timeout.Infinite, http.RequestAborted);
        if (isGrpc)
        {
            var message = who == "huge" ? new byte[100_000] : Convert.FromBase64String(Responses.GetValueOrDefault(who, "Cn8="));
            response.ContentType = "application/grpc";
            await response.Body.WriteAsync((byte[])[0, 0, 0, 0, (byte)message.Length, .. message]);
            response.AppendTrailer("grpc-status", who == "error" ? "14" : "0");
            return;
        }

        response.StatusCode = who switch { "alice" or "anonymous" => 200, "error" => 500, "deny" => 401, "empty" => 204, _ => 403 };
        string[] headers = who == "alice"
            ? ["x-user=alice", "x-other=1", "x-checked=yes", "x-envoy-auth-headers-to-remove=authorization, host"]
            : ["www-authenticate=Basic", "x-why=who"];
        Array.ForEach(headers, h => response.Headers[h.Split('=')[0]] = h.Split('=')[1]);
        if (who is "deny" or "huge")
            await response.WriteAsync(who == "deny" ? "log in" : new string('x', 100_000));
    }
}
