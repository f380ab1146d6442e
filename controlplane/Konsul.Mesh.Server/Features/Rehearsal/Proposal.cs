using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Model.ConfigFiles;
using Konsul.Mesh.Model.Intentions;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.State;
using Konsul.Mesh.State.Commands;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.Server.Features.Rehearsal;

/// <summary>A change to rehearse.</summary>
/// <param name="Entries">To write. Kinds other than service-intentions can be prerequisites, such as a protocol or a JWT provider.</param>
/// <param name="Delete">Destinations whose intentions are deleted first.</param>
/// <param name="DefaultAllow">Null keeps the server's default intention policy.</param>
internal sealed record Proposal(IReadOnlyList<ConfigEntry> Entries, IReadOnlyList<string> Delete, bool? DefaultAllow)
{
    private const int MaxEntries = 50_000;

    /// <summary>Services and wildcards.</summary>
    public IEnumerable<string> Destinations => Entries.OfType<ServiceIntentions>().Select(e => e.Name).Union(Delete);

    /// <summary>Checks each entry as <c>PUT /v1/config</c> does, but requires only read access.</summary>
    public static Proposal Read(ReadOnlySpan<byte> json, ApiContext context)
    {
        var body = Body.Shape.DecodeLarge(json);
        var entries = new List<ConfigEntry>();
        foreach (var range in body.Entries)
        {
            context.Aborted.ThrowIfCancellationRequested();
            entries.Add(json[range].Length > ConfigEndpoints.MaxEntry
                ? throw new ApiException(413, $"Entries[{entries.Count}] is too large, max size: {ConfigEndpoints.MaxEntry} bytes")
                : ConfigEndpoints.Read(json[range], context, ConfigPermissions.RequireRehearse));
        }

        var delete = new List<string>();
        foreach (var name in body.Delete.Select(d => QualifiedName.Resolve(context.SingleNamespace, d)))
        {
            if (Intention.CheckName(name) is { } wrong)
                throw ApiException.BadRequest($"Invalid destination \"{JsonValues.Shown(name)}\" to delete: it {wrong}");
            ConfigPermissions.RequireRead(context.Access, ServiceIntentions.KindWord, name);
            delete.Add(name);
        }

        return new Proposal(entries, delete, body.DefaultPolicy switch
        {
            "" => null,
            "allow" or "deny" => body.DefaultPolicy == "allow",
            var other => throw ApiException.BadRequest($"DefaultPolicy must be allow or deny, got \"{JsonValues.Shown(other)}\""),
        });
    }

    /// <summary>The state after the change, written in the given order or, failing that, in dependency order.</summary>
    /// <exception cref="ApiException">400, with the error that the write would return.</exception>
    public StateView ApplyTo(StateView view, ICollection<string> notes)
    {
        var changes = new ChangeSet(
            [.. Entries.Select(entry => ConfigEndpoints.CommandOf(entry, default))],
            [.. Delete.Select(name => new DeleteConfigEntry { Kind = ServiceIntentions.KindWord, Name = name })]);
        if (StateStore.Preview(view, [.. changes.Deletes, .. changes.Writes]).View is { } next)
            return next;
        var (together, result) = StateStore.Preview(view, changes);
        notes.Add("The entries depend on later ones. Write them with `konsulctl config apply`, which orders them.");
        return together ?? throw ApiException.BadRequest(result.Reason);
    }

    internal sealed class Body
    {
        public static JsonTypeInfo<Body> Shape => ProposalJson.Default.Body;

        /// <summary>Positions in the body.</summary>
        [JsonConverter(typeof(LimitedRanges))]
        public ImmutableArray<Range> Entries { get; init; } = [];

        public ImmutableArray<string> Delete { get; init; } = [];

        public string DefaultPolicy { get; init; } = "";
    }

    internal sealed class LimitedRanges : ObjectRanges
    {
        protected override int MaxEntries => Proposal.MaxEntries;
    }
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(Proposal.Body))]
internal sealed partial class ProposalJson : JsonSerializerContext;
