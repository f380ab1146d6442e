using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using Konsul.Mesh.Cli.Output;

namespace Konsul.Mesh.Cli.Commands.Acl;

internal static class LoginCommand
{
    private static readonly TimeSpan PromptTick = TimeSpan.FromMilliseconds(100);
    private static readonly Option<string?> Method = new("--method")
    {
        Description = "Name of the auth method [default with --username: ldap]",
        HelpName = "NAME",
    };
    private static readonly Option<string?> BearerFile = new("--bearer-token-file")
    {
        Description = "File containing the bearer token (a JWT)",
        HelpName = "FILE",
    };
    private static readonly Option<string?> Username = new("--username") { Description = "LDAP username", HelpName = "NAME" };
    private static readonly Option<string?> PasswordFile = new("--password-file")
    {
        Description = "File whose first line is the LDAP password; - for stdin [default: prompt, or stdin if redirected]",
        HelpName = "FILE",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("login", "Exchange a bearer token or an LDAP password for an ACL token") { Method, BearerFile, Username, PasswordFile }
            .Runs(environment, LoginAsync);

    private static async Task<CommandResult> LoginAsync(Invocation run)
    {
        var body = (run.Value(Method), run.Value(BearerFile), run.Value(Username), run.Value(PasswordFile)) switch
        {
            ({ } method, { } file, null, null) => new JsonObject { ["AuthMethod"] = method, ["BearerToken"] = Read(file).Trim() },
            (var method, null, { } user, var file) => new JsonObject
            {
                ["AuthMethod"] = method ?? "ldap",
                ["Username"] = user,
                ["Password"] = await PasswordAsync(run, file),
            },
            _ => throw new CliException(
                CliExit.Usage, "--method and --bearer-token-file are required, or for LDAP, --username without --bearer-token-file"),
        };
        var response = await run.Api.PostAsync("/v1/acl/login", Encoding.UTF8.GetBytes(body.ToJsonString()), run.Cancellation);
        return AclCommands.Token.Shown(response.Object());
    }

    private static async Task<string> PasswordAsync(Invocation run, string? file)
    {
        var read = Task.Run(() =>
        {
            if (file is null && run.Environment.IsInteractive)
                return Prompt(run.Environment.Error);
            using TextReader reader = file is null or "-"
                ? new StreamReader(run.Environment.In, leaveOpen: true)
                : new StringReader(Read(file));
            return PasswordInput.FirstLine(reader, file ?? "-");
        });

        // Waiting for the user does not count toward --timeout.
        while (!read.IsCompleted)
        {
            run.Progress();
            await await Task.WhenAny(read, Task.Delay(PromptTick, run.Environment.Time, run.Cancellation));
        }

        return await read is { Length: > 0 } password ? password : throw new CliException(CliExit.Usage, "the password is empty");
    }

    private static string Prompt(Stream error)
    {
        // The first use of the keyboard turns echo off, which must happen before the user starts to type.
        _ = Console.KeyAvailable;
        Renderer.WriteText(error, "Password: ");
        var password = new StringBuilder();
        while (Console.ReadKey(intercept: true) is { Key: not ConsoleKey.Enter } key)
        {
            if (key.Key == ConsoleKey.Backspace)
                password.Length = Math.Max(password.Length - 1, 0);
            else if (!char.IsControl(key.KeyChar))
                password.Append(key.KeyChar);
        }

        Renderer.WriteText(error, "\n");
        return password.ToString();
    }

    private static string Read(string file)
    {
        try
        {
            return File.ReadAllText(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CliException(CliExit.BadFile, $"cannot read {file}: {e.Message}");
        }
    }
}
