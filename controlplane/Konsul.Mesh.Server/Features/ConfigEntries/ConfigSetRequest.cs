using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Api.Authorization;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Http;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.Server.Features.ConfigEntries;

/// <summary>The body of POST /v1/mesh/apply. A set that would be accepted in parts, but not as a whole, gets 413.</summary>
internal sealed class ConfigSetRequest
{
    private const int MaxEntries = 1024;

    public static JsonTypeInfo<ConfigSetRequest> Shape => ConfigSetRequestJson.Default.ConfigSetRequest;

    /// <summary>Positions in the body.</summary>
    [JsonConverter(typeof(ObjectRanges))]
    public ImmutableArray<Range> Entries { get; init; } = [];

    /// <summary>Each is KIND/NAME.</summary>
    public ImmutableArray<string> Delete { get; init; } = [];

    /// <summary>The expected ModifyIndex by KIND/NAME.</summary>
    public ImmutableSortedDictionary<string, ulong> Cas { get; init; } = ImmutableSortedDictionary<string, ulong>.Empty;

    public static ChangeSet Read(ReadOnlyMemory<byte> body, ApiContext context, DateTimeOffset now)
    {
        var request = Shape.DecodeLarge(body.Span);
        var count = request.Entries.Length + request.Delete.Length;
        if (count == 0)
            throw ApiException.BadRequest("A set needs Entries or Delete");
        if (count > MaxEntries)
            throw new ApiException(413, $"A set has at most {MaxEntries} entries");

        var indexes = new Dictionary<(string Kind, string Name), ulong?>();
        foreach (var (text, index) in request.Cas)
        {
            if (!indexes.TryAdd(KeyOf(text, context), index))
                throw ApiException.BadRequest($"Cas names {JsonValues.Shown(text)} more than once");
        }

        var writes =
            from range in request.Entries
            let entry = ReadEntry(body.Span[range], context)
            select ConfigEndpoints.CommandOf(entry, now) with { Cas = indexes.GetValueOrDefault((entry.Kind, entry.Name)) };
        var deletes =
            from text in request.Delete
            let key = KeyOf(text, context)
            select new DeleteConfigEntry { Kind = key.Kind, Name = key.Name, Cas = indexes.GetValueOrDefault(key) };
        var changes = new ChangeSet([.. writes], [.. deletes]);
        CheckKeys(changes, indexes.Keys);
        return changes;
    }

    private static (string Kind, string Name) KeyOf(string text, ApiContext context)
    {
        var invalid = $"\"{JsonValues.Shown(text)}\" is not of the form KIND/NAME";
        return ConfigEndpoints.KeyOf(text, context, invalid) is (_, not "") key ? key : throw ApiException.BadRequest(invalid);
    }

    private static void CheckKeys(ChangeSet changes, IEnumerable<(string Kind, string Name)> withCas)
    {
        var keys = new HashSet<(string Kind, string Name)>();
        foreach (var (kind, name, _) in changes.Targets())
        {
            if (!keys.Add((kind, name)))
                throw ApiException.BadRequest($"{kind}/{JsonValues.Shown(name)} is listed more than once");
        }

        foreach (var (kind, name) in withCas)
        {
            if (!keys.Contains((kind, name)))
                throw ApiException.BadRequest($"Cas names {kind}/{JsonValues.Shown(name)}, which is none of the entries");
        }
    }

    private static ConfigEntry ReadEntry(ReadOnlySpan<byte> json, ApiContext context)
    {
        try
        {
            return ConfigEndpoints.Read(json, context, ConfigPermissions.RequireWrite);
        }
        catch (ApiException e) when (e.Status == 400)
        {
            // The entries share the request's budget for regular expressions, which is all that differs in this second attempt.
            if (IsValidAlone(json, context))
                throw new ApiException(413, "The regular expressions of these entries are too complex for one request");
            throw;
        }
    }

    private static bool IsValidAlone(ReadOnlySpan<byte> json, ApiContext context)
    {
        try
        {
            ConfigEntryReader.ReadNew(json, ns: context.SingleNamespace);
            return true;
        }
        catch (ConfigEntryException)
        {
            return false;
        }
    }
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(ConfigSetRequest))]
internal sealed partial class ConfigSetRequestJson : JsonSerializerContext;
