using System.Text.Json.Nodes;
using Konsul.Mesh.TestKit.Processes;

namespace Konsul.Mesh.Releases.Recordings;

/// <summary>A login that the <c>konsulctl</c> of a release saved.</summary>
/// <param name="Address">The server's.</param>
/// <param name="Datacenter">The value of <c>--datacenter</c>, if it was given.</param>
/// <param name="Token">The secret ID, as the server shows it.</param>
public sealed record RecordedLogin(string Address, string? Datacenter, string Token)
{
    /// <summary>The folder of the recording that was <c>XDG_STATE_HOME</c>.</summary>
    public const string StateFolder = "state";

    /// <summary>The options that make a command use this login.</summary>
    public string[] Options() => OptionsFor(Address, Datacenter);

    /// <summary>Logs in once for the server's own datacenter and once for a named one, which are two files.</summary>
    internal static async Task<RecordedLogin[]> WriteAsync(AdminClient api, string stateHome)
    {
        await using var provider = await SampleProvider.StartAsync();
        await SampleSignOn.WriteMethodAsync(api, provider, "company");
        return [await LogInAsync(api, stateHome, datacenter: null), await LogInAsync(api, stateHome, "dc1")];
    }

    private static string[] OptionsFor(string address, string? datacenter) =>
        datacenter is null ? ["--address", address] : ["--address", address, "--datacenter", datacenter];

    private static async Task<RecordedLogin> LogInAsync(AdminClient api, string stateHome, string? datacenter)
    {
        var program = Environment.GetEnvironmentVariable("PREVIOUS_CLI");
        Assert.True(File.Exists(program), "PREVIOUS_CLI must name the release's konsulctl");
        var address = api.Http.BaseAddress!.GetLeftPart(UriPartial.Authority);
        string[] arguments = ["login", "--flow", "device", "-o", "json", .. OptionsFor(address, datacenter)];
        Dictionary<string, string> variables = new() { ["XDG_STATE_HOME"] = stateHome };

        await using var login = ProgramProcess.Start("konsulctl", Path.GetFullPath(program), arguments, variables);
        Assert.True(await login.WaitForExitAsync() == 0, login.Output);

        var accessor = JsonNode.Parse(login.StandardOutput)!["AccessorID"];
        return new(address, datacenter, await api.FieldAsync("SecretID", HttpMethod.Get, $"/v1/acl/token/{accessor}"));
    }
}
