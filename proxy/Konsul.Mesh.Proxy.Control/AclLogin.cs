using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Konsul.Mesh.Model;
using Konsul.Mesh.Net;
using Konsul.Mesh.Telemetry.Conditions;
using Konsul.Mesh.Wire.Streaming;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Proxy.Control;

/// <summary>Keeps the proxy logged in: gets a new token after 50 to 70% of the current one's lifetime, or on a rejection.</summary>
internal sealed class AclLogin(LoginOptions options, ServerPool servers, ServerApi api, TimeProvider time, IRandom random, ILogger log)
{
    /// <summary>A rejection sooner than this after a login counts as a failure, since the next token is unlikely to fare better.</summary>
    private static readonly TimeSpan Settled = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan LogoutTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongestLifetime = TimeSpan.FromDays(30);

    private readonly TaskCompletionSource _loggedIn = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Condition _login = new(log, "login", "Check the auth method, its binding rules and the bearer token.");
    private volatile string? _refusal;
    private volatile bool _isFailing;

    /// <summary>The token before the current one. It stays valid for the requests in flight until the next login.</summary>
    private string? _previous;

    /// <summary>Completes at the first login.</summary>
    public Task LoggedIn => _loggedIn.Task;

    /// <summary>Why the proxy is refused a token, if it has no working one.</summary>
    public string? Refusal => !LoggedIn.IsCompleted || servers.Credential.Rejected.IsCompleted ? _refusal : null;

    /// <summary>Whether the last login failed for a reason that says nothing about this proxy, such as an outage.</summary>
    public bool IsUnavailable => _isFailing && _refusal is null;

    /// <summary>Runs until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        for (var rejections = 0; ;)
        {
            var lifetime = await LoginAsync(cancellation);
            var started = time.GetTimestamp();
            var rejected = servers.Credential.Rejected;
            await rejected.WaitAsync(lifetime * (0.5 + (0.2 * random.NextDouble())), time, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
            rejections = rejected.IsCompleted && time.GetElapsedTime(started) < Settled ? rejections + 1 : 0;
            await Task.Delay(BackoffPolicy.Delay(rejections + 1, random), time, cancellation);
        }
    }

    /// <summary>Call it after <see cref="RunAsync"/> is cancelled.</summary>
    public Task LogoutAsync(CancellationToken cancellation) =>
        Task.WhenAll(LogoutAsync(_previous, cancellation), LogoutAsync(servers.Credential.Secret, cancellation));

    /// <summary>The lifetime is measured on the server's clock, so this machine's may be wrong.</summary>
    private static (string Secret, TimeSpan Lifetime)? ReadToken(string body)
    {
        try
        {
            var token = JsonNode.Parse(body);
            var lifetime = (DateTimeOffset?)token?["ExpirationTime"] - (DateTimeOffset?)token?["CreateTime"];
            return (string?)token?["SecretID"] is { Length: > 0 } secret
                ? (secret, lifetime >= TimeSpan.Zero && lifetime < LongestLifetime ? lifetime.Value : LongestLifetime)
                : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            return null;
        }
    }

    /// <returns>The new token's lifetime.</returns>
    private async Task<TimeSpan> LoginAsync(CancellationToken cancellation)
    {
        var logged = "";
        for (var failures = 1; ; failures++)
        {
            var result = TokenReader.TryRead(options.BearerTokenFile, out var bearer, out var unreadable)
                ? await api.LoginAsync(options.Method, bearer, cancellation)
                : new ApiResult(
                    HttpStatusCode.BadRequest, $"{servers.Spelling["login-bearer-token-file"]} {options.BearerTokenFile}: {unreadable}");
            if (result.IsSuccess && ReadToken(result.Body) is var (secret, lifetime))
            {
                log.LogInformation("Logged in with auth method {Method}.", options.Method);
                _login.Clear();
                await UseAsync(secret, cancellation);
                return lifetime;
            }

            if (result.Status == HttpStatusCode.Unauthorized)
            {
                log.LogWarning("Continuing without a token because the server has ACLs disabled.");
                await UseAsync(null, cancellation);
                return LongestLifetime;
            }

            var reason = result.IsSuccess ? "the response contains no token" : result.Reason;
            _refusal = result.Status is HttpStatusCode.BadRequest or HttpStatusCode.Forbidden ? $"login failed: {reason}" : null;
            _isFailing = true;
            var level = _refusal is not null && reason != logged ? LogLevel.Warning : BackoffPolicy.LevelOf(failures);
            log.Log(level, "Login with auth method {Method} failed: {Reason}", options.Method, logged = reason);
            _login.Fail($"Login with auth method {options.Method} fails: {reason}");

            // The app may be waiting for the first token, so the backoff stays under 2 s for the first minute or so.
            var step = LoggedIn.IsCompleted || failures > 64 ? failures : Math.Min(failures, 5);
            await Task.Delay(BackoffPolicy.Delay(step, random), time, cancellation);
        }
    }

    private Task UseAsync(string? secret, CancellationToken cancellation)
    {
        var retired = _previous;
        (_previous, _refusal, _isFailing) = (servers.Credential.Secret, null, false);
        servers.UseToken(secret);
        _loggedIn.TrySetResult();
        return LogoutAsync(retired, cancellation);
    }

    private async Task LogoutAsync(string? secret, CancellationToken cancellation)
    {
        if (secret is null)
            return;
        using var deadline = new Deadline(LogoutTimeout, servers.TransportTime, cancellation);
        try
        {
            // 403: the token has expired or was deleted.
            if (await api.LogoutAsync(secret, deadline.Token) is { IsSuccess: false, Status: not HttpStatusCode.Forbidden } failed)
                log.LogWarning("Logout failed: {Reason}", failed.Reason);
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            log.LogWarning("Logout did not complete; the token stays valid until it expires.");
        }
    }
}
