using System.Text.Json;

namespace Konsul.Mesh.Model.Text;

/// <summary>Measures a request's JSON without allocating. Decoding turns three bytes, <c>{},</c>, into hundreds.</summary>
public static class JsonLimits
{
    public const int MaxContainers = 32_768;

    /// <returns>The limit that is exceeded, or null. Syntax errors are left to the decoder.</returns>
    public static string? Check(ReadOnlySpan<byte> json, int maxDepth)
    {
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = maxDepth + 1 });
        try
        {
            for (var containers = 0; reader.Read();)
            {
                if (reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
                {
                    continue;
                }

                if (reader.CurrentDepth == maxDepth)
                {
                    return $"more than {maxDepth} levels of nesting";
                }

                if (++containers > MaxContainers)
                {
                    return $"more than {MaxContainers} objects and lists";
                }
            }

            return null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
