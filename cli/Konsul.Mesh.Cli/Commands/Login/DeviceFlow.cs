using System.Net;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Contracts.Errors;

namespace Konsul.Mesh.Cli.Commands.Login;

/// <summary>The device flow (RFC 8628): the person enters a code in a browser on any machine, while this program polls a server.</summary>
internal static class DeviceFlow
{
    /// <summary>Section 3.5.</summary>
    private static readonly TimeSpan SlowDownStep = TimeSpan.FromSeconds(5);

    /// <summary>A provider may miss a poll, but one that keeps failing is not waited for until the code expires.</summary>
    private const int MaxFailuresInARow = 3;

    /// <returns>The token.</returns>
    public static async Task<JsonObject> LogInAsync(LoginApi api, string method)
    {
        var started = (await api.StartAsync("device-auth", new() { ["AuthMethod"] = method })).Object();
        var code = started.Text("UserCode");
        api.Tell($"To log in, open {started.Text("VerificationURI")} on any device, and enter the code {code}");
        if (started.Text("VerificationURIComplete") is [_, ..] complete)
            api.Tell($"This address has the code filled in: {complete}");

        // The server ends the loop: it refuses the state once that has expired.
        var interval = TimeSpan.FromSeconds(Math.Max(1, started.Number("IntervalSeconds")));
        var poll = new JsonObject { ["AuthMethod"] = method, ["State"] = started.Text("State") };
        var failures = 0;
        while (true)
        {
            await Task.Delay(interval, api.Time, api.Interrupt);
            try
            {
                var response = await api.FinishAsync("device-token", poll);
                if (response.Status != HttpStatusCode.Accepted)
                    return response.Object();
                if (response.Object().Text("Status") == "slow_down")
                    interval += SlowDownStep;
                failures = 0;
            }
            catch (CliException e) when (e.Error.Code == ApiErrorCode.Unavailable && ++failures < MaxFailuresInARow)
            {
                api.Tell($"konsulctl: warning: {e.Message}");
            }
        }
    }
}
