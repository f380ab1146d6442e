using System.Collections;
using System.Text.Json;

namespace Konsul.Mesh.Api.Json;

/// <summary>The parts of a JSON document as steps of a <see cref="SteppedBody"/>. Each writes only while it is enumerated.</summary>
public static class JsonSteps
{
    public static IEnumerable ListSteps<T>(this Utf8JsonWriter writer, IEnumerable<T> items, Action<Utf8JsonWriter, T> write) =>
        Enclosed(writer.WriteStartArray, writer.ItemSteps(items, write), writer.WriteEndArray);

    /// <summary>A step for each element of an open array, or each member of an open object.</summary>
    public static IEnumerable ItemSteps<T>(this Utf8JsonWriter writer, IEnumerable<T> items, Action<Utf8JsonWriter, T> write)
    {
        var isFirst = true;
        foreach (var item in items)
        {
            if (!isFirst)
            {
                yield return null;
            }

            isFirst = false;
            write(writer, item);
        }
    }

    /// <summary>Adds what comes before the first step and after the last.</summary>
    public static IEnumerable Enclosed(Action open, IEnumerable steps, Action close)
    {
        open();
        foreach (var step in steps)
        {
            yield return step;
        }

        close();
    }

    public static IEnumerable OneStep(this Utf8JsonWriter writer, Action<Utf8JsonWriter> write)
    {
        write(writer);
        yield break;
    }
}
