using System.CommandLine;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts.Errors;

namespace Konsul.Mesh.Cli.Commands.Login;

/// <summary><c>login</c>, with which a person never sees a token.</summary>
internal static class SingleSignOnCommand
{
    private const int DefaultCallbackPort = 8550;

    private static readonly Option<string?> Method = new("--method")
    {
        Description = "Name of the oidc auth method [default: the only one]",
        HelpName = "NAME",
    };

    private static readonly Option<string?> Flow = new("--flow")
    {
        Description = "How to log in: browser, on this machine; or device, with a code [default: device over SSH, otherwise browser]",
        HelpName = "FLOW",
    };

    private static readonly Option<bool> NoBrowser = new("--no-browser") { Description = "Only print the address to open" };

    private static readonly Option<int?> CallbackPort = new("--callback-port")
    {
        Description = "Loopback port to which the browser returns [default: 8550, or a free one]",
        HelpName = "PORT",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("login", "Log in with your company account, and keep the token for later commands")
        {
            Method, Flow, NoBrowser, CallbackPort,
        }.Runs(environment, LoginAsync);

    private static async Task<CommandResult> LoginAsync(Invocation run)
    {
        ValidateOptions(run);
        var saved = new SavedTokens(run.Settings.Addresses, run.Environment);
        saved.RequireWritable();

        using var api = new LoginApi(run);
        var method = run.Value(Method) ?? await OnlyMethodAsync(api, run.Settings.Datacenter);
        var token = await AuthenticateAsync(run, api, method);
        var replaced = saved.For(run.Settings.Datacenter);
        var file = saved.Save(token.Text("SecretID"), run.Settings.Datacenter);
        if (await LogoutCommand.EndAsync(run, saved, replaced) is { } failure)
            api.Tell($"konsulctl: warning: the token of the previous login stays valid until it expires: {failure.Message}");
        if (run.Settings.Token is not null)
            api.Tell("konsulctl: warning: a token from an option or a variable, such as KONSUL_TOKEN, takes precedence over this login");

        token.Remove("SecretID");
        token["TokenFile"] = file;
        return new CommandResult
        {
            Data = token,
            Names = [token.Text("AccessorID")],
            Message = $"Logged in as {token.Text("Username")} until {token.Time("ExpirationTime")}.",
        };
    }

    private static void ValidateOptions(Invocation run)
    {
        if (run.Value(Flow) is not (null or "browser" or "device") and var flow)
            throw new CliException(CliExit.Usage, $"--flow must be browser or device, got \"{flow}\"");
        if (run.Value(CallbackPort) is < 1 or > ushort.MaxValue)
            throw new CliException(CliExit.Usage, "--callback-port must be between 1 and 65535");
        if (run.Value(CallbackPort) is not null && run.Value(Flow) == "device")
            throw new CliException(CliExit.Usage, "--callback-port cannot be combined with --flow device");
    }

    private static async Task<string> OnlyMethodAsync(LoginApi api, string? datacenter) => await api.MethodsAsync() switch
    {
        [var only] => only,
        [] => throw new CliException(
            CliExit.Failed,
            $"{datacenter ?? "this datacenter"} has no auth method of type oidc; for a JWT or a password, use `konsulctl acl login`"),
        var several => throw new CliException(CliExit.Usage, $"choose an auth method with --method: {string.Join(", ", several)}"),
    };

    private static async Task<JsonObject> AuthenticateAsync(Invocation run, LoginApi api, string method)
    {
        // A browser on the user's own machine cannot reach this one's loopback address.
        var isRemote = run.Environment.Variable("SSH_CONNECTION", "SSH_TTY") is not null;
        var requiresDevice = run.Value(Flow) == "device";
        var prefersDevice = isRemote && run.Value(Flow) is null && run.Value(CallbackPort) is null;
        if (requiresDevice || prefersDevice)
        {
            try
            {
                return await DeviceFlow.LogInAsync(api, method);
            }
            catch (CliException e) when (e.Error.Code == ApiErrorCode.BadRequest)
            {
                if (requiresDevice)
                    throw new CliException(e.Code, $"{e.Message}; use --flow browser");
                api.Tell($"{e.Message}.");
            }
        }

        using var listener = run.Value(CallbackPort) is { } port ? CallbackListener.On(port) : ListenOnDefaultPort(api);
        if (isRemote)
            api.Tell($"The browser must reach port {listener.Port} here: connect with ssh -L {listener.Port}:localhost:{listener.Port}");
        return await BrowserFlow.LogInAsync(api, method, listener, run.Value(NoBrowser) ? null : new Browser(run.Environment));
    }

    private static CallbackListener ListenOnDefaultPort(LoginApi api)
    {
        try
        {
            return CallbackListener.On(DefaultCallbackPort);
        }
        catch (CliException)
        {
            var listener = CallbackListener.On(0);
            api.Tell($"Port {DefaultCallbackPort} is in use, so the browser returns to port {listener.Port}. Some providers refuse that.");
            return listener;
        }
    }
}
