using System.CommandLine;
using Konsul.Mesh.Cli.ConfigFiles;
using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model.Warnings;

namespace Konsul.Mesh.Cli.Commands.Config;

internal static class ConfigWriteCommand
{
    private static readonly Argument<string> FileName = new("file")
    {
        Description = "HCL, JSON or YAML file with one or more entries; - reads standard input",
    };

    public static Command Create(CliEnvironment environment) =>
        new Command("write", "Create or update config entries from a file; exit 1 if the --cas check fails")
    {
        FileName, ConfigCommands.Cas, RevisionName.Option,
    }.Runs(environment, RunAsync);

    private static async Task<CommandResult> RunAsync(Invocation run)
    {
        var file = run.Required(FileName);
        var documents = file == "-"
            ? ConfigFileReader.Read(run.Environment.In, "standard input", run.Environment.WarnSkipped)
            : ConfigFileReader.Read(file, run.Environment.WarnSkipped);
        var cas = run.Number(ConfigCommands.Cas);
        if (documents.Count == 0)
        {
            throw new CliException(CliExit.BadFile, $"no config entries found in {file}");
        }

        if (cas is not null && documents.Count > 1)
        {
            throw new CliException(CliExit.Usage, "--cas requires a file with a single config entry");
        }

        // All are read before the first is written.
        var written = new List<string>();
        foreach (var entry in documents.Select(d => d.Read(run.Settings.Namespace)).ToList())
        {
            run.Environment.WarnAbout(entry, SettingWarnings.OfInput(entry));
            var name = $"{entry.Kind}/{entry.Name}";
            try
            {
                var response = await ConfigCommands.PutAsync(run, entry, cas);
                if (response.Text != "true")
                {
                    throw new CliException(CliExit.Failed, $"{name} was not written: its ModifyIndex does not match --cas");
                }
            }
            catch (CliException e) when (documents.Count > 1 && e.Status != 0)
            {
                var earlier = written.Count > 0 ? $"already written: {string.Join(", ", written)}" : "nothing was written";
                throw new CliException(e.Code, $"{name}: {e.Message} ({earlier}; config apply writes all entries or none)")
                {
                    Status = e.Status,
                    Error = e.Error,
                };
            }

            await ConfigHistory.WarnUnlessNamedAsync(run, entry);
            written.Add(name);
        }

        return new CommandResult { Names = written, Message = $"Wrote {string.Join(", ", written)}." };
    }
}
