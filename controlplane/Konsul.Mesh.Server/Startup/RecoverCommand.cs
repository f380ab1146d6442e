using System.Globalization;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Raft.Host;
using Konsul.Mesh.Raft.Host.Cluster;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.State.Commands;
using Microsoft.Extensions.Logging;

namespace Konsul.Mesh.Server.Startup;

/// <summary>
/// <c>konsul-server recover</c>: for a cluster that has lost its majority for good. Makes a stopped server the only one of its cluster, so that new ones
/// can join it. Takes the server's own options, and tells what it would do unless it is told to do it.
/// </summary>
internal static class RecoverCommand
{
    public const string Verb = "recover";
    private const string Yes = "yes";

    private static OptionSchema Schema { get; } = ServerOptions
        .Of("konsul-server recover", "Makes this stopped server the only one of its cluster, when the majority is lost for good. Give it the server's options.")
        .Add(OptionSpec.Flag(Yes, "Do it; without this flag it is only told what would be done"));

    public static Task<int> RunAsync(ProcessEnvironment environment) => ProgramRunner.RunAsync(
        Schema, environment with { Arguments = [.. environment.Arguments.Skip(1)] }, ServerSettings.From, RunAsync);

    private static async Task<int> RunAsync(ProgramContext context, ServerSettings settings)
    {
        if (settings.Etcd is not null)
            throw new StartupException(ExitCode.Usage, "with --log etcd it is etcd that must be recovered");
        var log = context.Logging.Factory.CreateLogger("Konsul.Mesh.Recovery");
        try
        {
            using var lost = LostMajority.Open(ServerLog.RaftFolderIn(settings.DataDirectory), context.Time, log);
            if (await lost.AnsweringAsync(settings.RetryJoin, CancellationToken.None).ConfigureAwait(false) is [_, ..] answering)
                throw new StartupException(ExitCode.Unavailable, $"something answers at {string.Join(", ", answering)}: " +
                    "a server of this cluster that lives, or a new one, must be stopped first; if a majority lives, nothing is to be recovered");

            var plan = Describe(lost);
            if (!context.Values.Flag(Yes))
            {
                context.Environment.WriteOut($"{plan}\nNothing was changed. Again with --{Yes} to do it.\n");
                return ExitCode.Ok;
            }

            lost.StandAlone(id => CommandCodec.Encode(new RemoveServer { Id = ServerId.Format(id) }));
            log.LogWarning("Recovered from a lost majority. {Plan}", plan.ReplaceLineEndings(" "));
            context.Environment.WriteOut($"{plan}\nDone. Start this server, then new ones with empty data directories that join it.\n");
            return ExitCode.Ok;
        }
        catch (Exception e) when (e is ConsensusRefusedException or LogDamagedException or LogVersionException or LogStoppedException)
        {
            throw new StartupException(ExitCode.BadFile, e.Message.TrimEnd('.'), e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException(ExitCode.Unavailable, $"cannot open the data directory {settings.DataDirectory}, is the server stopped? {e.Message.TrimEnd('.')}", e);
        }
    }

    private static string Describe(LostMajority lost)
    {
        var others = lost.Others.Select(o => $"{ServerId.Format(o.Id)} ({(o.Address is { } address ? $"last at {address}" : "address not known, not asked")})");
        return string.Create(CultureInfo.InvariantCulture, $"""
            Server {ServerId.Format(lost.Self)}, whose log ends at term {lost.LastTerm}, entry {lost.LastIndex}, becomes the only one of its cluster.
            Taken out for ever: {string.Join(", ", others)}.
            What only those had is lost. If several servers are left, recover the one whose log ends at the highest term, and there at the highest entry.
            """);
    }
}
