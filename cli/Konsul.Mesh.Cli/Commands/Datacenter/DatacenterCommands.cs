using System.CommandLine;
using Konsul.Mesh.Cli.Api;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Contracts.Errors;

namespace Konsul.Mesh.Cli.Commands.Datacenter;

internal static class DatacenterCommands
{
    private static readonly Argument<string> Name = new("name") { Description = "The lost datacenter" };

    public static Command Create(CliEnvironment environment) => new("datacenter", "Inspect federated datacenters and fail over")
    {
        DatacenterListCommand.Create(environment),
        DatacenterFailoverCommand.Create(environment),
        new Command("remove", "Remove a permanently lost datacenter from this one") { Name }.Runs(environment, RemoveAsync),
    };

    /// <exception cref="CliException">The server has no such route or datacenter.</exception>
    public static ApiResponse Found(ApiResponse response) => response.IsFound ? response : throw new CliException(
        CliExit.Failed,
        response.Error.Code == ApiErrorCode.NotFound
            ? TableView.Printable(response.Text)
            : "this server is not konsul-server");

    private static async Task<CommandResult> RemoveAsync(Invocation run)
    {
        var name = run.Required(Name);
        Found(await run.Api.DeleteAsync($"/v1/operator/datacenter/{ApiPath.Segment(name)}", run.Cancellation));
        return new CommandResult { Names = [name], Message = $"Removed {name}. Repeat this in every other datacenter." };
    }
}
