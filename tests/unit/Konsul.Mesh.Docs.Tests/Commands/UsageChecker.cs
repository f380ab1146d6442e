using System.CommandLine;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;
using Konsul.Mesh.Cli;
using Konsul.Mesh.Cli.Startup;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Hosting.Options;
using Konsul.Mesh.Kubernetes.Configuration;
using Konsul.Mesh.Proxy.NodeAgent.Configuration;
using Konsul.Mesh.Proxy.Sidecar.Options;
using Konsul.Mesh.Server.Configuration;
using Konsul.Mesh.Server.ConsulAgent;
using Konsul.Mesh.Server.Startup;

namespace Konsul.Mesh.Docs.Tests.Commands;

/// <summary>
/// Runs konsulctl up to its first request, which is refused in process, and the other programs until they have read their settings.
/// Files and directories are replaced by temporary ones.
/// </summary>
internal sealed partial class UsageChecker : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("konsul-docs-");

    public static Command Cli { get; } = KonsulCtl.Root(new(new Dictionary<string, string>(), Stream.Null, Stream.Null, Stream.Null, null));

    public void Dispose() => _folder.Delete(recursive: true);

    /// <summary>The usage error, or null.</summary>
    public async Task<string?> CheckAsync(SuggestedCommand command)
    {
        try
        {
            return command.Program == "konsulctl" ? await CheckCliAsync(command) : CheckDaemon(command);
        }
        catch (StartupException e)
        {
            return e.Message;
        }
    }

    private async Task<string?> CheckCliAsync(SuggestedCommand suggested)
    {
        var (command, rest) = (Cli, suggested.Words);
        while (rest is [var word, ..] && command.Subcommands.FirstOrDefault(c => c.Name == word || c.Aliases.Contains(word)) is { } child)
            (command, rest) = (child, rest[1..]);
        if (!suggested.IsInstruction && rest.All(IsOption))
            return Unknown(rest, UnknownOptions.NamesOf(command));
        using var error = new MemoryStream();
        using var transport = new RefusingHandler();
        using var input = new MemoryStream("Kind: mesh"u8.ToArray());
        var environment = new CliEnvironment(new Dictionary<string, string>(), input, Stream.Null, error, null) { Transport = transport };

        // The only command that changes the host without asking a server first.
        string[] dryRun = command.Name == "redirect-traffic" ? ["--dry-run"] : [];
        var code = await KonsulCtl.RunAsync([.. WithFiles(suggested.Words, "Kind: mesh"), .. dryRun], environment);
        return code is CliExit.Usage or CliExit.Internal ? Encoding.UTF8.GetString(error.ToArray()).Trim() : null;
    }

    private string? CheckDaemon(SuggestedCommand command)
    {
        var configuration = (command.Program, command.Words) switch
        {
            (_, ["sidecar", ..]) => "sidecar_for: web",
            (_, ["gateway", ..]) => "{kind: mesh, service: border}",
            ("konsul-server", _) => $"data_dir: {_folder.FullName}",
            _ => "",
        };
        var words = WithFiles(command.Words, configuration);
        switch (command.Program, words)
        {
            case ("konsul-server", ["agent"]):
                return null;
            case ("konsul-server", ["agent", .. var rest]):
                return AgentStart.Read(rest) is { } start ? Check(ServerOptions.Schema, [.. start.Options], ServerSettings.From) : null;
            case ("konsul-server", ["recover", .. var rest]):
                return Check(RecoverCommand.Schema, rest, ServerSettings.From);
            case ("konsul-server", _):
                return Check(ServerOptions.Schema, words, ServerSettings.From);
            case ("konsul-proxy", ["agent", .. var rest]):
                // An agent's own configuration names the servers.
                var (native, consul) = ConsulClientConfig.Split([.. rest, "-retry-join=127.0.0.1"]);
                return Check(AgentSchema.Create(), [.. native], values => new AgentOptions(values, consul));
            case ("konsul-proxy", _):
                return Check(ProxySchema.Create(), words, v => v.Verb == WaitOptions.Verb ? WaitOptions.From(v) : SidecarOptions.From(v));
            case (_, [CniOptions.Verb, .. var rest]):
                // Its default directories exist only in its pod.
                return Check(CniOptions.Schema, rest, values => values);
            case (_, [SecretsOptions.Verb, .. var rest]):
                return Check(SecretsOptions.Schema, rest, SecretsSettings.From);
            default:
                return Check(ControllerOptions.Schema, words, ControllerSettings.From);
        }

        string? Check(OptionSchema schema, string[] arguments, Func<OptionValues, object> read)
        {
            var verb = schema.Verbs.FirstOrDefault(v => v.Name == arguments.FirstOrDefault())?.Name ?? "";
            var options = arguments[(verb.Length > 0 ? 1 : 0)..];
            if (!command.IsInstruction && options.All(IsOption))
                return Unknown(options, schema.OptionsOf(verb).SelectMany(o => o.Names).Append("help").Select(name => "--" + name));

            // With --dev, the server would create a directory of its own.
            Dictionary<string, string> variables = arguments.Contains("--dev") ? new() { ["KONSUL_DATA_DIR"] = _folder.FullName } : [];
            if (schema.Parse(new(arguments, variables, Stream.Null, Stream.Null)).Values is { } values && command.IsInstruction)
                read(values);
            return null;
        }
    }

    private static bool IsOption(string word) => word.StartsWith('-') && !word.Contains('=', StringComparison.Ordinal);

    private static string? Unknown(string[] options, IEnumerable<string> known) =>
        options.Except(known).Select(name => $"unknown option {name}").FirstOrDefault();

    private string[] WithFiles(string[] words, string yaml) => [.. words.Select((word, i) =>
    {
        var option = i > 0 ? words[i - 1] : "";
        var path = Path.Combine(_folder.FullName, Path.GetFileName(word));
        if (option.EndsWith("-dir", StringComparison.Ordinal))
        {
            File.WriteAllText(Path.Combine(Directory.CreateDirectory(path).FullName, "index.html"), "");
            return path;
        }

        if (!FileOption().IsMatch(option) && !FileName().IsMatch(word))
            return word;
        File.WriteAllText(path, Path.GetExtension(word) switch
        {
            ".pem" or ".crt" or ".key" => Pem,
            ".yaml" => yaml,
            ".json" => "{}",
            _ => Convert.ToBase64String(new byte[32]),
        });
        return word[..(word.IndexOf('@', StringComparison.Ordinal) + 1)] + path;
    })];

    private static string Pem { get; } = CreatePem();

    private static string CreatePem()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=sample", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddUri(new Uri("spiffe://sample.consul"));
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(200));
        return $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n";
    }

    [GeneratedRegex("^-.*-file$")]
    private static partial Regex FileOption();

    [GeneratedRegex(@"^[^\s:]+\.(?:pem|crt|key|yaml|json|hcl|txt|snap|sock)$")]
    private static partial Regex FileName();

    private sealed class RefusingHandler : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage(HttpStatusCode.Forbidden));
    }
}
