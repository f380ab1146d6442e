using Konsul.Mesh.Cli.Output;
using Konsul.Mesh.Model;

namespace Konsul.Mesh.Cli.Commands.Init;

/// <summary>The files that the unit of one sidecar or gateway reads.</summary>
internal sealed class ProxyFiles
{
    private readonly GeneratedFiles _files;
    private readonly string _verb;
    private readonly string _name;

    /// <param name="verb">sidecar or gateway.</param>
    /// <param name="service">As the user wrote it.</param>
    /// <exception cref="CliException">The files exist already.</exception>
    public ProxyFiles(Invocation run, string verb, string service)
    {
        Service = QualifiedName.Resolve(run.Settings.Namespace ?? Names.DefaultNamespace, service);
        _verb = verb;
        _name = QualifiedName.NameOf(Service);
        _files = new GeneratedFiles(run, $"{Stem}.yaml", $"{Stem}.token");
    }

    /// <summary>Qualified.</summary>
    public string Service { get; }

    private string Stem => $"{_verb}-{_name}";

    /// <param name="options">The lines of YAML that are particular to this proxy.</param>
    public CommandResult Write(IEnumerable<string> options, MeshAccess access)
    {
        _files.WritePublic($"{Stem}.yaml", $"""
            # /etc/konsul/{Stem}.yaml, read by konsul-{_verb}@{_name}. Every flag of "konsul-proxy {_verb}" is a key here.
            service: {GeneratedFiles.Quoted(Service)}
            {string.Join('\n', options)}
            server: {GeneratedFiles.ListOf(access.Servers)}
            ca_cert: /etc/konsul/ca.pem
            # The unit copies {Stem}.token here whenever it starts or reloads.
            token_file: /run/konsul-{Stem}/token
            # Prometheus learns this port from the servers.
            health_addr: auto
            """);
        _files.WriteSecret($"{Stem}.token", access.Token);
        _files.WritePublic("ca.pem", access.Roots);
        return _files.ToResult();
    }
}
