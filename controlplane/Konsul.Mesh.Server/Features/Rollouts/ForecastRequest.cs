using System.Text.Json.Serialization;
using Konsul.Mesh.Model.ConfigEntries;
using Konsul.Mesh.Server.Features.ConfigEntries;
using Konsul.Mesh.Server.Features.Rehearsal;
using Konsul.Mesh.State;
using Konsul.Mesh.State.ConfigEntries;

namespace Konsul.Mesh.Server.Features.Rollouts;

/// <summary>Asks a datacenter for its <see cref="Forecast"/>. Either version of an entry may be in force there.</summary>
internal sealed record ForecastRequest(IReadOnlyList<ForecastRequest.Change> Changes)
{
    /// <summary>A datacenter's state with one version of each entry; null if its other entries do not admit them.</summary>
    public StateView? ApplyTo(StateView view, Func<Change, ConfigEntry?> version)
    {
        var writes = Changes.Select(version).OfType<ConfigEntry>().Select(entry => ConfigEndpoints.CommandOf(entry, default));
        var deletes = Changes.Where(change => version(change) is null).Select(c => new DeleteConfigEntry { Kind = c.Kind, Name = c.Name });
        return StateStore.Preview(view, new ChangeSet([.. writes], [.. deletes])).View;
    }

    /// <param name="Before">Null if the entry is new.</param>
    internal sealed record Change(string Kind, string Name, ConfigEntry? Before, ConfigEntry? After);
}

[JsonSourceGenerationOptions(
    IgnoreReadOnlyProperties = true, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(Forecast))]
[JsonSerializable(typeof(ForecastRequest))]
[JsonSerializable(typeof(List<DialingClient>))]
internal sealed partial class ForecastJson : JsonSerializerContext;
