using System.Buffers;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Filtering;

namespace Konsul.Mesh.Api.Http;

/// <summary>Applies a <c>filter</c> expression to lists and maps. It is evaluated against each item's JSON form.</summary>
public static class FilteredResponse
{
    public static Task ListAsync<T>(ApiContext context, IEnumerable<T> items, Action<Utf8JsonWriter, T> write, FilterSchema? schema = null)
    {
        return context.JsonAsync(Render(context, items, write, schema));
    }

    /// <summary>The same list, written but not sent.</summary>
    public static ReadOnlyMemory<byte> Render<T>(ApiContext context, IEnumerable<T> items, Action<Utf8JsonWriter, T> write, FilterSchema? schema)
    {
        var kept = Filter(context, items, write, schema);
        return context.Render(w => w.WriteList(kept, write));
    }

    public static Task MapAsync<T>(
        ApiContext context, IEnumerable<T> items, Func<T, string> name, Action<Utf8JsonWriter, T> write, FilterSchema? schema = null)
    {
        var kept = Filter(context, items, write, schema);
        return context.JsonAsync(w =>
        {
            w.WriteStartObject();
            foreach (var item in kept)
            {
                w.WritePropertyName(name(item));
                write(w, item);
            }

            w.WriteEndObject();
        });
    }

    /// <summary>For endpoints without filtering, where ignoring the filter would return more than was requested.</summary>
    public static void RefuseFilter(ApiContext context)
    {
        if (context.Query.Value("filter").Length > 0)
            throw ApiException.BadRequest("Invalid query parameter: \"filter\" - this endpoint does not support filtering");
    }

    /// <summary>The items that match the request's filter, or all without one.</summary>
    public static IEnumerable<T> Filter<T>(ApiContext context, IEnumerable<T> items, Action<Utf8JsonWriter, T> write, FilterSchema? schema)
    {
        if (context.Query.Value("filter") is not { Length: > 0 } text)
            return items;
        try
        {
            var filter = FilterParser.Parse(text, schema, new RegexBudget());
            return items.Where(item => filter(Shape(item, write))).ToList();
        }
        catch (FormatException e)
        {
            throw ApiException.BadRequest($"Failed to create boolean expression evaluator: {DisplayText.Of(e.Message, 256)}");
        }
    }

    private static JsonElement Shape<T>(T item, Action<Utf8JsonWriter, T> write)
    {
        var buffer = new ArrayBufferWriter<byte>(512);
        using (var writer = new Utf8JsonWriter(buffer, JsonOutput.Compact))
        {
            write(writer, item);
        }

        var reader = new Utf8JsonReader(buffer.WrittenSpan);
        return JsonElement.ParseValue(ref reader);
    }
}
