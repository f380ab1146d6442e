using System.Buffers;
using Konsul.Mesh.Proxy.Core.Forwarding.Pipeline;
using Konsul.Mesh.Transport.Loops;
using Microsoft.AspNetCore.Http;

namespace Konsul.Mesh.Proxy.Core.Gateways.Ingress;

/// <summary>Serves the HTTP-01 challenges (RFC 8555 section 8.3) that an ACME client such as certbot has written to a directory.</summary>
internal sealed class AcmeChallenges(string webroot)
{
    private const string Prefix = "/.well-known/acme-challenge/";
    private const int MaxTokenLength = 128;

    /// <summary>A response is the token, a dot and a thumbprint.</summary>
    private const int MaxFileBytes = 1024;

    /// <summary>The directory may be on a network file system, which must not hold many threads when it hangs.</summary>
    private const int MaxReads = 4;

    /// <summary>That of base64url, which cannot spell another directory.</summary>
    private static readonly SearchValues<char> TokenAlphabet =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_");

    private readonly TaskFactory _reads = new(new ConcurrentExclusiveSchedulerPair(TaskScheduler.Default, MaxReads).ConcurrentScheduler);

    public static bool IsChallenge(ProxyRequest request) => request.Path.StartsWith(Prefix, StringComparison.Ordinal)
        && request.Method == HttpMethods.Get
        && request.Path.AsSpan(Prefix.Length) is { Length: > 0 and <= MaxTokenLength } token
        && !token.ContainsAnyExcept(TokenAlphabet);

    /// <param name="request">One for which <see cref="IsChallenge"/> holds.</param>
    /// <returns>Null if the directory lacks the token. It may be that of an app with an ACME client of its own.</returns>
    public async PooledTask<LocalReply?> FindAsync(ProxyRequest request)
    {
        var (loop, file) = (EventLoop.Current, Path.Join(webroot, request.Path));
        var reply = await _reads.StartNew(() => Read(file), CancellationToken.None, TaskCreationOptions.None, _reads.Scheduler!);
        await new LoopSwitch(loop);
        return reply;
    }

    private static LocalReply? Read(string file)
    {
        try
        {
            return new FileInfo(file) is { Exists: true, Length: > 0 and <= MaxFileBytes }
                ? LocalReply.FromRoute(StatusCodes.Status200OK, [new("Content-Type", "text/plain")], File.ReadAllBytes(file))
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The ACME client shows this text.
            return LocalReply.FromRoute(StatusCodes.Status403Forbidden, [], "the gateway cannot read the challenge\n"u8.ToArray());
        }
    }
}
