using System.CommandLine;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts.Errors;

namespace Konsul.Mesh.Cli.Commands.Login;

/// <summary><c>logout</c>, which ends every saved login at the servers' addresses, or those of the datacenter that it names.</summary>
internal static class LogoutCommand
{
    public static Command Create(CliEnvironment environment) =>
        new Command("logout", "Delete the tokens that login saved, here and on the servers").Runs(environment, LogoutAsync);

    /// <summary>The files go first, so that a server that is down cannot leave a token on a shared machine.</summary>
    /// <returns>Why a token could not be deleted on the servers; null if none is left there.</returns>
    public static async Task<CliException?> EndAsync(Invocation run, SavedTokens saved, List<SavedLogin> logins)
    {
        logins.ForEach(saved.Remove);
        var failures = await Task.WhenAll(logins.Select(login => RevokeAsync(run, login)));
        return failures.FirstOrDefault(failure => failure is not null);
    }

    private static async Task<CommandResult> LogoutAsync(Invocation run)
    {
        var saved = new SavedTokens(run.Settings.Addresses, run.Environment);
        var logins = run.Settings.Datacenter is { } datacenter ? saved.For(datacenter) : saved.All();
        if (logins.Count == 0)
        {
            var server = run.Settings.Addresses[0].GetLeftPart(UriPartial.Authority);
            var scope = run.Settings.Datacenter is null ? "" : $" with --datacenter {run.Settings.Datacenter}";
            return new CommandResult { Message = $"You are not logged in to {server}{scope}." };
        }

        if (await EndAsync(run, saved, logins) is { } failure)
            throw new CliException(failure.Code, $"the saved token is removed, but stays valid until it expires: {failure.Message}");
        return new CommandResult { Message = "Logged out." };
    }

    private static async Task<CliException?> RevokeAsync(Invocation run, SavedLogin login)
    {
        using var api = new LoginApi(run with { Settings = login.Applied(run.Settings) }, login.Token);
        try
        {
            await api.LogOutAsync();
            return null;
        }
        catch (CliException e)
        {
            var isGone = e.Error.Code is ApiErrorCode.UnknownToken or ApiErrorCode.AclDisabled;
            return isGone ? null : e;
        }
    }
}
