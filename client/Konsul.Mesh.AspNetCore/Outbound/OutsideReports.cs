using System.Net;
using System.Net.Http.Headers;
using Konsul.Mesh.Proxy.Core.Outbound;

namespace Konsul.Mesh.AspNetCore.Outbound;

/// <summary>
/// Reports the calls that the app's own handlers make outside the mesh. The library does not see their connections, so it takes the bytes
/// from each message's headers and declared length.
/// </summary>
internal static class OutsideReports
{
    /// <summary>A colon, a space and a line break.</summary>
    private const int HeaderOverhead = 4;

    /// <summary>A status line, or a request line without its path.</summary>
    private const int FirstLine = 17;

    public static void Report(InProcessDialer? dialer, Route route, HttpRequestMessage request, HttpResponseMessage response)
    {
        if (IsRemote(route))
        {
            var sent = SizeOf(request.Headers, request.Content) + request.RequestUri!.PathAndQuery.Length;
            var received = SizeOf(response.Headers, request.Method == HttpMethod.Head ? null : response.Content);
            dialer?.ReportCall(route.Address!, route.Host!, sent, received);
        }
    }

    public static void ReportFailure(InProcessDialer? dialer, Route route, Exception failure)
    {
        if (!IsRemote(route))
        {
            return;
        }

        if (failure is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError })
        {
            dialer?.ReportFailure(route.Address!, route.Host!);
        }
        else
        {
            dialer?.ReportCall(route.Address!, route.Host!, bytesFromApp: 0, bytesToApp: 0);
        }
    }

    /// <summary>A sidecar would not see a call within the machine either.</summary>
    private static bool IsRemote(Route route) => route.Address is { } address && !IPAddress.IsLoopback(address.Address);

    private static long SizeOf(HttpHeaders headers, HttpContent? content)
    {
        var head = FirstLine + SizeOf(headers);
        if (content is null)
        {
            return head;
        }

        // The typed property could ask a stream that has been disposed.
        var length = 0L;
        var isDeclared = content.Headers.NonValidated.TryGetValues("Content-Length", out var text) && long.TryParse($"{text}", out length);
        return head + SizeOf(content.Headers) + (isDeclared ? Math.Max(0, length) : 0);
    }

    private static long SizeOf(HttpHeaders headers)
    {
        var size = 0L;
        foreach (var (name, values) in headers.NonValidated)
        {
            foreach (var value in values)
            {
                size += name.Length + value.Length + HeaderOverhead;
            }
        }

        return size;
    }
}
