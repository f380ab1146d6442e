namespace Konsul.Mesh.Api.Json;

/// <summary>An object of a request with rules of its own. Implement the property explicitly, which hides it from the serializer.</summary>
public interface IHasFieldRules
{
    /// <summary>The decoder reads this once for each type.</summary>
    FieldRules FieldRules { get; }
}
