using System.Buffers;
using System.Collections;
using System.Text.Json;
using Konsul.Mesh.Api.Errors;
using Konsul.Mesh.Api.Json;
using Konsul.Mesh.Model.Filtering;

namespace Konsul.Mesh.Api.Http;

/// <summary>Applies a <c>filter</c> expression to lists and maps. It is evaluated against each item's JSON form.</summary>
public static class FilteredResponse
{
    /// <param name="items">A collection, or a query that gives the same items each time.</param>
    public static Task ListAsync<T>(ApiContext context, IEnumerable<T> items, Action<Utf8JsonWriter, T> write, FilterSchema? schema = null)
    {
        return context.JsonAsync(ListBody(context, items, write, schema));
    }

    /// <summary>The same list, not yet written.</summary>
    public static SteppedBody ListBody<T>(
        ApiContext context, IEnumerable<T> items, Action<Utf8JsonWriter, T> write, FilterSchema? schema) =>
        context.ListBody(Filter(context, items, write, schema), write);

    public static Task MapAsync<T>(
        ApiContext context, IEnumerable<T> items, Func<T, string> name, Action<Utf8JsonWriter, T> write, FilterSchema? schema = null)
    {
        var kept = Filter(context, items, write, schema);
        var body = context.JsonBody(w => JsonSteps.Enclosed(w.WriteStartObject, w.ItemSteps(kept, WriteMember), w.WriteEndObject));
        return context.JsonAsync(body with { LookAhead = () => context.NoteLeftOut(kept) });

        void WriteMember(Utf8JsonWriter writer, T item)
        {
            writer.WritePropertyName(name(item));
            write(writer, item);
        }
    }

    /// <summary>For endpoints without filtering, where ignoring the filter would return more than was requested.</summary>
    public static void RefuseFilter(ApiContext context)
    {
        if (context.Query.Value("filter").Length > 0)
            throw ApiException.BadRequest("Invalid query parameter: \"filter\" - this endpoint does not support filtering");
    }

    /// <summary>
    /// The items that match the request's filter, or all without one. The filter is evaluated at once, so that it cannot fail a response
    /// that has begun, and only a bit for each item is kept.
    /// </summary>
    public static IEnumerable<T> Filter<T>(ApiContext context, IEnumerable<T> items, Action<Utf8JsonWriter, T> write, FilterSchema? schema)
    {
        if (context.Query.Value("filter") is not { Length: > 0 } text)
            return items;
        try
        {
            var filter = FilterParser.Parse(text, schema, new RegexBudget());
            var matches = new BitArray(items.Select(item => filter(Shape(item, write))).ToArray());
            return items.Where((_, position) => matches[position]);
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
