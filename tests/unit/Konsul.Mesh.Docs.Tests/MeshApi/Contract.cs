using System.ComponentModel.DataAnnotations;
using System.Reflection;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.Contracts;
using Konsul.Mesh.Contracts.Errors;
using Konsul.Mesh.Contracts.Routes;

namespace Konsul.Mesh.Docs.Tests.MeshApi;

/// <summary>What Konsul.Mesh.Contracts declares, read by reflection and from the serializer's own metadata.</summary>
internal static class Contract
{
    private static readonly Assembly Assembly = typeof(MeshJson).Assembly;

    public static XmlComments Comments { get; } = new(Assembly);

    /// <summary>Each static class with routes is one area of the API, such as <c>RolloutRoutes</c>.</summary>
    public static IReadOnlyList<Area> Areas { get; } =
    [
        .. Assembly.GetExportedTypes()
            .Select(type => new Area(type, [.. Constants(type).Select(field => field.GetValue(null)).OfType<MeshRoute>()]))
            .Where(area => area.Routes.Count > 0)
            .OrderBy(area => area.Name, StringComparer.Ordinal),
    ];

    public static IEnumerable<MeshRoute> Routes => Areas.SelectMany(area => area.Routes);

    /// <summary>Every record that a request or a response can contain.</summary>
    public static IReadOnlyList<Type> Records { get; } = FindRecords();

    public static IEnumerable<(string Code, string Meaning)> ErrorCodes =>
        Constants(typeof(ApiErrorCode)).Select(constant => ((string)constant.GetValue(null)!, Comments.Summary(constant)));

    public static bool IsRecord(Type type) => type.Assembly == Assembly;

    public static IEnumerable<Field> FieldsOf(Type record) => TypeInfoOf(record).Properties
        .Where(property => property.Get is not null)
        .Select(property => new Field(property, (PropertyInfo)property.AttributeProvider!));

    /// <summary>The type of a list's items or of a map's values; null for any other type.</summary>
    public static Type? ElementOf(Type type) => TypeInfoOf(type).ElementType;

    public static JsonTypeInfo TypeInfoOf(Type type) => MeshJson.Default.GetTypeInfo(type)!;

    private static FieldInfo[] Constants(Type type) => type.GetFields(BindingFlags.Public | BindingFlags.Static);

    private static List<Type> FindRecords()
    {
        var records = new HashSet<Type>();
        foreach (var body in Routes.SelectMany(route => new[] { route.Request, route.Response, route.LastLine }).OfType<JsonTypeInfo>())
            Visit(body.Type);
        return [.. records.OrderBy(record => record.Name, StringComparer.Ordinal)];

        void Visit(Type type)
        {
            if (ElementOf(type) is { } element)
            {
                Visit(element);
            }
            else if (IsRecord(type) && records.Add(type))
            {
                foreach (var field in FieldsOf(type))
                    Visit(field.Type);
            }
        }
    }

    internal sealed record Area(Type Class, IReadOnlyList<MeshRoute> Routes)
    {
        public string Name => Class.Name[..^"Routes".Length];
    }

    internal sealed record Field(JsonPropertyInfo Json, PropertyInfo Property)
    {
        public string Name => Json.Name;

        public Type Type => Nullable.GetUnderlyingType(Json.PropertyType) ?? Json.PropertyType;

        public string Description => Comments.Summary(Property);

        /// <summary>Whether the JSON may leave it out. The server takes a missing field of a request body as empty.</summary>
        public bool IsOptional => Property.GetCustomAttribute<JsonIgnoreAttribute>() is not null
            || Routes.Any(route => route.Request?.Type == Json.DeclaringType);

        /// <summary>An optional field is left out instead of being null.</summary>
        public bool IsNullable => Json.IsGetNullable && !IsOptional;

        public IReadOnlyList<string> AllowedValues =>
            [.. Property.GetCustomAttribute<AllowedValuesAttribute>()?.Values.OfType<string>() ?? []];
    }
}
