using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Hosting.Lifecycle;
using Konsul.Mesh.Model.Catalog;
using Konsul.Mesh.Proxy.NodeAgent.Servers;
using Konsul.Mesh.Raft.Host.Files;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.Proxy.NodeAgent.Local;

/// <summary>
/// The node's services and checks, which are the source of truth for the catalog, with the token that registered each service. A
/// change is on disk before it is visible. Thread-safe.
/// </summary>
internal sealed partial class LocalCatalog
{
    private const int Format = 1;

    private readonly Lock _lock = new();
    private readonly string _path;
    private volatile ImmutableDictionary<string, string?> _tokens = [];

    /// <exception cref="StartupException">The file is damaged or from a newer version (65).</exception>
    public LocalCatalog(string directory, string node)
    {
        (_path, NodeName) = (Path.Combine(directory, "node.json"), node);
        if (!File.Exists(_path))
            return;
        try
        {
            var file = JsonSerializer.Deserialize(File.ReadAllBytes(_path), NodeJson.Default.Content);
            if (file is not { Version: Format } || CommandCodec.Decode(file.Registration) is not Register saved)
                throw new JsonException("unknown format");
            var renamed = saved with
            {
                Node = saved.Node with { Name = node },
                Services = [.. saved.Services.Select(s => s with { Node = node })],
                Checks = [.. saved.Checks.Select(c => c with { Node = node })],
            };
            if (Store.Apply(1, CommandCodec.Encode(renamed)) is { Success: false } result)
                throw new JsonException(result.Reason);
            _tokens = file.Tokens.ToImmutableDictionary();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException or MalformedCommandException
            or UnknownCommandException)
        {
            throw new StartupException(ExitCode.BadFile, $"cannot read {_path}: {e.Message.TrimEnd('.')}; move it away to start empty", e);
        }
    }

    public string NodeName { get; }

    public StateStore Store { get; } = new();

    public CatalogView Catalog => Store.View.Catalog;

    /// <summary>Null before the first start has found an address.</summary>
    public Node? Node => Catalog.Node(NodeName);

    public Signal Changed { get; } = new();

    /// <summary>Empty for the anonymous token, and null for the agent's own.</summary>
    public string? TokenOf(string serviceId) => _tokens.GetValueOrDefault(serviceId);

    /// <param name="command">Of the catalog.</param>
    /// <param name="tokenOf">The token for each service that the command writes to; null to keep them.</param>
    /// <exception cref="ApiException">500: the change cannot be saved, and was not made.</exception>
    public ApplyResult Apply(Command command, Func<string, string?>? tokenOf = null)
    {
        lock (_lock)
        {
            var (next, preview) = StateStore.Preview(Store.View, [command]);
            if (next is null)
                return preview;
            var written = tokenOf is not null && command is Register register
                ? register.Services.Select(s => s.Id).Concat(register.Checks.Select(c => c.ServiceId)).Where(id => id.Length > 0)
                : [];
            var tokens = _tokens.SetItems(written.Select(id => KeyValuePair.Create(id, tokenOf!(id))));
            if (command is Deregister removal)
                tokens = tokens.RemoveRange(removal.ServiceIds);
            if (tokens != _tokens || IsDurable(command, next.Catalog))
                Save(next.Catalog, tokens);
            _tokens = tokens;
            var result = Store.Apply(Store.View.Index + 1, CommandCodec.Encode(command));
            Changed.Set();
            return result;
        }
    }

    /// <summary>The output of a check alone is not worth a disk write.</summary>
    private bool IsDurable(Command command, CatalogView next) => command is UpdateChecks { Updates: var updates }
        ? updates.Any(update => Catalog.Check(NodeName, update.CheckId)?.Status != update.Status)
        : Node is null || IndexesOf(next) != IndexesOf(Catalog);

    private (ulong, ulong, ulong, ulong) IndexesOf(CatalogView catalog) =>
        (catalog.NodeIndex(NodeName), catalog.NodesIndex, catalog.ServicesIndex, catalog.ChecksIndex);

    private void Save(CatalogView catalog, ImmutableDictionary<string, string?> tokens)
    {
        var all = new Register
        {
            Node = catalog.Node(NodeName)!,
            Services = [.. catalog.InstancesOn(NodeName)],
            Checks = [.. catalog.Checks(NodeName)],
        };
        try
        {
            var content = new Content(Format, CommandCodec.Encode(all), tokens.ToDictionary());
            PrivateFiles.Replace(_path, file => JsonSerializer.Serialize(file, content, NodeJson.Default.Content));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw ApiException.Failed($"The agent cannot save its registrations: {e.Message}");
        }
    }

    /// <param name="Registration">One command of the log's format.</param>
    private sealed record Content(int Version, byte[] Registration, Dictionary<string, string?> Tokens);

    [JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
    [JsonSerializable(typeof(Content))]
    private sealed partial class NodeJson : JsonSerializerContext;
}
