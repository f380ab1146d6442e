using Konsul.Mesh.Model.ConfigEntries;

namespace Konsul.Mesh.Docs.Tests.ConfigFields;

/// <summary>The kinds of config entry and the objects nested in them, found by reflection over the Model.</summary>
internal static class EntrySchema
{
    /// <summary>In the page's order: the kinds about a service come first, and those that a controller writes come last.</summary>
    public static IReadOnlyList<Place> Kinds { get; } =
    [
        .. typeof(ConfigEntry).Assembly.GetTypes()
            .Where(type => type.IsSubclassOf(typeof(ConfigEntry)))
            .Select(type => new Place((string)type.GetField("KindWord")!.GetValue(null)!, "", type))
            .OrderByDescending(kind => kind.Kind.StartsWith("service-", StringComparison.Ordinal))
            .ThenBy(kind => kind.Type.IsAssignableTo(typeof(IAttachedEntry)))
            .ThenBy(kind => kind.Kind, StringComparer.Ordinal),
    ];

    /// <summary>The fields that hold an object, depth first. The fields inside a type are listed at its first place only.</summary>
    public static IReadOnlyList<Place> Objects { get; } = FindObjects();

    public static Place FirstPlaceOf(Type type) => Objects.First(place => place.Type == type);

    private static List<Place> FindObjects()
    {
        List<Place> found = [];
        foreach (var kind in Kinds)
            Visit(kind, found);
        return found;
    }

    private static void Visit(Place parent, List<Place> found)
    {
        foreach (var member in EntryField.Of(parent.Type).Where(f => f.HoldsObjects))
        {
            var step = member switch
            {
                { IsList: true } => $"{member.Name}[]",
                { IsMap: true } => $"{member.Name}.KEY",
                _ => member.Name,
            };
            var place = new Place(parent.Kind, $"{parent.Path}.{step}".TrimStart('.'), member.ItemType);
            var isFirst = !found.Exists(earlier => earlier.Type == place.Type);
            found.Add(place);
            if (isFirst)
                Visit(place, found);
        }
    }

    /// <summary>Where an object stands in an entry, such as <c>Routes[].Match</c>. The entry itself has an empty path.</summary>
    internal sealed record Place(string Kind, string Path, Type Type);
}
