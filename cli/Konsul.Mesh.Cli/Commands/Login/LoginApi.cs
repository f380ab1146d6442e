using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Net;

namespace Konsul.Mesh.Cli.Commands.Login;

/// <summary>The requests of one login. Each has its own --timeout, because a person acts between them.</summary>
/// <param name="token">The token to log out. The other requests need none.</param>
internal sealed class LoginApi(Invocation run, string? token = null) : IDisposable
{
    private const string Feature = "login in a browser";

    /// <summary>Long enough for an election, and for a load balancer to notice a dead server.</summary>
    private static readonly TimeSpan RetryFor = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly string _clientNonce = RandomNumberGenerator.GetHexString(64);
    private readonly HttpApi _http =
        new(run.Settings.Addresses, run.Settings with { Token = token, Namespace = null }, run.Environment) { UsesSavedToken = false };

    public TimeProvider Time => run.Environment.Time;

    public CancellationToken Interrupt => run.Interrupt;

    /// <summary>Writes a line that the person needs in order to go on, so --quiet does not hide it.</summary>
    public void Tell(string line) => Renderer.WriteMessage(run.Environment.Error, line + "\n");

    public async Task<List<string>> MethodsAsync()
    {
        var response = await SendAsync(timeout => _http.GetAsync("/v1/internal/ui/oidc-auth-methods", timeout));
        return [.. response.Array().Select(method => method.Text("Name"))];
    }

    /// <summary>A request that begins a login. It is not repeated, so that a wrong address fails at once.</summary>
    /// <param name="step">The last segment of the route.</param>
    public Task<ApiResponse> StartAsync(string step, JsonObject body)
    {
        body["ClientNonce"] = _clientNonce;
        var json = Encoding.UTF8.GetBytes(body.ToJsonString());
        return SendAsync(timeout => _http.PostAsync($"/v1/acl/oidc/{step}", json, timeout));
    }

    /// <summary>A request after the person has acted. It is repeated while no server can handle it.</summary>
    public async Task<ApiResponse> FinishAsync(string step, JsonObject body)
    {
        var started = Time.GetTimestamp();
        while (true)
        {
            try
            {
                return await StartAsync(step, body);
            }
            catch (CliException e) when (IsServerAway(e) && Time.GetElapsedTime(started) < RetryFor)
            {
                await Task.Delay(RetryPause, Time, Interrupt);
            }
        }
    }

    public Task LogOutAsync() => SendAsync(timeout => _http.PostAsync("/v1/acl/logout", timeout));

    public void Dispose() => _http.Dispose();

    /// <summary>An error without a code is a load balancer's.</summary>
    private static bool IsServerAway(CliException error) =>
        error.Code is CliExit.Unreachable or CliExit.Timeout
        || error.Error.Code is ApiErrorCode.NoLeader or ApiErrorCode.ServerUnreachable or ApiErrorCode.TooManyRequests
        || error is { Status: 502 or 503 or 504, Error.Code: "" };

    private async Task<ApiResponse> SendAsync(Func<CancellationToken, Task<ApiResponse>> send)
    {
        using var deadline = new Deadline(run.Settings.Timeout, Time, Interrupt);
        try
        {
            return (await send(deadline.Token)).Found(Feature);
        }
        catch (RequestCanceledException e) when (!Interrupt.IsCancellationRequested)
        {
            throw CliException.TimedOut(e.Address, run.Settings.Timeout);
        }
    }
}
