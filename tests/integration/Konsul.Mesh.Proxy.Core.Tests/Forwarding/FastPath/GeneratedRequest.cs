namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

/// <summary>A request, valid, odd or hostile. It names its client, and the answer that the app is to give.</summary>
internal sealed record GeneratedRequest(string Method, string Bytes)
{
    private const string Ok = LanePair.Ok;
    private const string Chunked = "HTTP/1.1 200 OK\r\nDate: x\r\nTransfer-Encoding: chunked\r\n";

    /// <summary>The last one is none at all, and the three before it are malformed.</summary>
    private static readonly string[] Responses =
    [
        Ok, Ok, Ok, Ok,
        "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok",
        "HTTP/1.1 404 Nothing Here\r\nDate: x\r\nServer: s\r\nConnection: keep-alive\r\nKeep-Alive: timeout=5\r\nSet-Cookie: a\r\nSet-Cookie: b\r\nContent-Length: 2\r\n\r\nno",
        "HTTP/1.1 302 Found\r\nDate: x\r\nLocation: /b\r\nAlt-Svc: a\r\nStrict-Transport-Security: a\r\nStrict-Transport-Security: b\r\nContent-Length: 0\r\n\r\n",
        "HTTP/1.1 200 OK\r\nDate: x\r\nx-konsul-response-flags: UF\r\nX-Empty: \r\nx-pad:  a \r\nContent-Length: 1\r\n\r\n1",
        "HTTP/1.1 204 No Content\r\nDate: x\r\nContent-Length: 0\r\n\r\n",
        "HTTP/1.1 304 Not Modified\r\nDate: x\r\nETag: \"1\"\r\nContent-Length: 20\r\n\r\n",
        "HTTP/1.1 200 OK\r\nDate: x\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
        $"HTTP/1.1 200 OK\r\nDate: x\r\nContent-Length: 9000\r\n\r\n{new string('x', 9000)}",
        $"HTTP/1.1 200 OK\r\nDate: x\r\nX-Long: {new string('x', 5000)}\r\nContent-Length: 2\r\n\r\nok",
        "HTTP/1.1 400 Bad\r\nDate: x\r\nX-Own: \u00e4\r\nContent-Length: 0\r\n\r\n",
        "HTTP/1.1 204 No Content\r\n\r\n",
        "HTTP/1.1 304 Not Modified\r\nETag: \"1\"\r\n\r\n",
        "HTTP/1.1 201 Created\r\nconnection: Close\r\nContent-Length: 2\r\n\r\nok",
        "HTTP/1.1 200 \r\nContent-Length: 2\r\n\r\nok",
        "HTTP/1.1 500 Oh\r\nContent-Length: 2\r\n\r\nno",
        "HTTP/1.1 503 Busy\r\nRetry-After: 1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nno\r\n0\r\n\r\n",
        $"{Chunked}Trailer: X-Sum\r\n\r\n0\r\nX-Sum:  1 \r\nX-Other: 2\r\nContent-Length: 1\r\n\r\n",
        "HTTP/1.1 103 Early Hints\r\nLink: a\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n",
        $"{Chunked}\r\n0\r\n\r\n",
        $"{Chunked}\r\n01\r\na\r\nA;x=y\r\n0\r\n\r\n56789\r\n0\r\nX-Unannounced: 1\r\n\r\n",
        $"{Chunked}Trailer: X-Sum\r\n\r\n1\r\na\r\n0\r\nX-Sum: 1\r\n\r\n",
        $"{Chunked}\r\n1388\r\n{new string('y', 5000)}\r\n1\r\nz\r\n0\r\n\r\n",
        $"{Chunked}Content-Length: 5\r\n\r\n0\r\n\r\n",
        $"{Chunked}\r\n-1\r\na\r\n0\r\n\r\n",
        "HTTP/1.1 2x0 Odd\r\nDate: x\r\nContent-Length: 0\r\n\r\n",
        "",
    ];

    private static readonly string[] Targets =
    [
        "/", "/a/b.html", "/a?x=1&y=%20", "/a;b=1/c", "/~u/$&'()*+,=:@", "/a/b%40c", "/%c3%A4%25", "/a/%2E/%63?%2E", "/a%00", "//a",
        "/a//b", "/a/./b", "/a/../b", "/..", "/.well-known/x", "/%41", "/%2e%2e/b", "/a%2fb", "/a%zz", "/a\\b", "/a#b", "/a?b#c", "/a?\"<>",
        "/a|b", "/{a}", "*", "a", "", "http://other/p", "http://h", "/a?b=//../", "/\u00e4", "/a?\u00e4",
    ];

    private static readonly string[] Fields =
    [
        "Accept: */*", "accept:b", "X-Empty: ", "X-None:", "X-Pad:   a  ", "X-Tab:\ta", "Cookie: a=1", "Cookie: b=2",
        "Connection: keep-alive", "Connection: Keep-Alive, x-hop", "Connection: close", "X-Hop: 1", "Keep-Alive: 5", "TE: trailers",
        "Trailer: a", "x_under: 1", "X-Forwarded-Client-Cert: By=liar", "x_forwarded_client_cert: By=liar", "Content-Length: 0",
        "Content-Length: 0 ", "Content-Length: +0", "Content-Type: a/b", "X-Content-Length: 5", "Upgrade-Insecure-Requests: 1", "Host: y",
        "Host:", " folded", "NoColon", ": noname", "X y: 1", "X-Ctl: \u0001", "X-Own: \u00e4", "Range: bytes=0-1", "Proxy-Authorization: a",
        "X-Forwarded-For: 1.2.3.4", "Alt-Svc: a", "User-Agent: curl/8.0 (x; y)", "If-None-Match: \"a\"", "Origin: null", "Expect: x",
        "Sec-Fetch-Mode: cors", "X-Cr: a\rb", "X-Lf: a\nb: c", "Transfer-Encoding: x", "connection: CLOSE",
        "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk", "Upgrade: h2c", "HTTP2-Settings: a", "ALPN: h2",
        "Connection: Upgrade, HTTP2-Settings", "Sec-Fetch-Mode: navigate", "TE: trailers, gzip", "Trailer: X-Sum",
        "Authorization: Bearer a", "traceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "tracestate: a=1",
        "X-Request-Id: 1", $"X-Long: {new string('l', 5000)}", $"Cookie: big={new string('c', 11_000)}",
        "X-Name: voil\u00c3\u00a0", "Cookie: a=\u00c3\u0085sa", "Origin: \u00ff\u007f", "Accept: \u0085", "Proxy-Connection: keep-alive",
        "Keep-Alive: timeout=5, max=9", Many(80), Many(197), Many(300),
    ];

    private static readonly string[] Hosts = ["Host: x", "Host: x", "host: api.x:80", "Host: [::1]:80", "Host: a b", "Host: x:99999999", "Host: x/", "Host: \u00e4", "Host: u@x", ""];
    private static readonly string[] Methods = ["GET", "GET", "GET", "GET", "HEAD", "DELETE", "OPTIONS", "POST", "POST", "PUT", "PATCH", "get", "G\u00c4T"];
    private static readonly string[] Lengths = ["Content-Length: #", "content-length: #", "Content-Length: # ", "Content-Length: 0#", "Content-Length: #\r\nContent-Length: #"];
    private static readonly string[] Codings = ["Transfer-Encoding: chunked", "transfer-encoding: Chunked", "Transfer-Encoding:chunked"];
    private static readonly string[] Extensions = [";a", ";a=b", ";a=\"b c\""];
    private static readonly string[] Trailers = ["X-Sum: 1\r\n", "x-sum: 1\r\nX-Other: 2\r\nX-Sum:3\r\n", "Cookie: a=2\r\n"];
    private static readonly string[] Bodies = ["abc", "abc", "abc", "", LanePair.Get, new string('b', 6000)];
    private static readonly string[] OfBody = ["Content-Type: text/plain; charset=\"x\"", "Content-Type: a/b", "Content-Encoding: gzip", "content-language: de"];
    private static readonly string[] WithBody = ["POST", "PUT", "PATCH"];

    /// <summary>The app's response; empty to close the connection.</summary>
    public static string ResponseTo(Message request)
    {
        var answer = Responses[int.Parse(request["x-answer"]!)];
        return request.Head.StartsWith("HEAD", StringComparison.Ordinal)
            ? answer[..(answer.IndexOf("\r\n\r\n", answer.LastIndexOf("HTTP/", StringComparison.Ordinal), StringComparison.Ordinal) + 4)]
            : answer;
    }

    /// <summary>Each part is mutated independently, so most unusual requests differ from a plain one in one place.</summary>
    /// <param name="client">Named in the request.</param>
    public static GeneratedRequest Next(Random chance, int client)
    {
        var method = IsOdd() ? Pick(Methods) : chance.Next(3) == 0 ? Pick(WithBody) : "GET";
        var target = IsOdd() ? Pick(Targets) : Targets[chance.Next(8)];
        List<string> lines = [$"{method} {target} HTTP/1.{(chance.Next(10) == 0 ? 0 : 1)}", IsOdd() ? Pick(Hosts) : Hosts[0]];
        lines.AddRange(Enumerable.Range(0, chance.Next(4)).Select(_ => chance.Next(3) == 0 ? Pick(Fields) : Fields[0]));

        // Only requests that are never retried may get no response. Only one client gets retries, because they race for a shared budget.
        var answers = method is "POST" or "PATCH" ? Responses.Length : Responses.Length - (client == 0 && chance.Next(20) == 0 ? 1 : 4);
        lines.Add($"X-Answer: {chance.Next(answers)}\r\nX-Client: {client}");
        var hasBody = WithBody.Contains(method) ? !IsOdd() : method is "DELETE" or "OPTIONS" && IsOdd();
        var body = hasBody ? Pick(Bodies) : null;
        if (body is not null && chance.Next(3) == 0)
        {
            lines.AddRange([IsOdd() ? Pick(Codings) : Codings[0], IsOdd() ? "Trailer: X-Sum, Cookie" : "", Pick(OfBody)]);
            var chunks = body.Chunk(1 + chance.Next(body.Length + 1) + (body.Length / 8))
                .Select(data => $"{(IsOdd() ? "0" : "")}{data.Length:X}{(IsOdd() ? Pick(Extensions) : "")}\r\n{new string(data)}\r\n");
            body = $"{string.Concat(chunks)}0\r\n{(chance.Next(3) == 0 ? Pick(Trailers) : "")}\r\n";
        }
        else if (body is not null)
        {
            lines.Add((IsOdd() ? Pick(Lengths) : Lengths[0]).Replace("#", $"{body.Length}", StringComparison.Ordinal));
            lines.Add(Pick(OfBody));
        }

        lines.RemoveAll(l => l.Length == 0);
        return new GeneratedRequest(method, string.Join("\r\n", lines) + (chance.Next(100) == 0 ? "\n\n" : "\r\n\r\n") + body);

        bool IsOdd() => chance.Next(6) == 0;
        string Pick(string[] all) => all[chance.Next(all.Length)];
    }

    private static string Many(int fields) => string.Join("\r\n", Enumerable.Range(0, fields).Select(i => $"X-{i}: {i}"));
}
