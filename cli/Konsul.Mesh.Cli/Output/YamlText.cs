using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Konsul.Mesh.Cli.Output;

/// <summary>JSON as YAML, event by event: no reflection, so no start-up cost.</summary>
internal static class YamlText
{
    /// <param name="sourceOf">How a value, or a key of an object, was written in the YAML that the data came from.</param>
    public static void Write(JsonNode data, Stream output, Func<JsonNode, string?, Scalar?>? sourceOf = null)
    {
        using var writer = new StreamWriter(output, new UTF8Encoding(false), leaveOpen: true) { NewLine = "\n" };
        var emitter = new Emitter(writer, new EmitterSettings().WithMaxSimpleKeyLength(512).WithNewLine("\n").WithBestWidth(int.MaxValue));
        emitter.Emit(new StreamStart());
        emitter.Emit(new DocumentStart(null, null, isImplicit: true));
        Emit(emitter, data, sourceOf);
        emitter.Emit(new DocumentEnd(isImplicit: true));
        emitter.Emit(new StreamEnd());
    }

    private static void Emit(Emitter emitter, JsonNode? node, Func<JsonNode, string?, Scalar?>? sourceOf)
    {
        switch (node)
        {
            case JsonObject map:
                emitter.Emit(new MappingStart(AnchorName.Empty, TagName.Empty, true, map.Count == 0 ? MappingStyle.Flow : MappingStyle.Block));
                foreach (var (key, value) in map)
                {
                    EmitText(emitter, key, sourceOf?.Invoke(map, key));
                    Emit(emitter, value, sourceOf);
                }

                emitter.Emit(new MappingEnd());
                break;
            case JsonArray list:
                emitter.Emit(new SequenceStart(AnchorName.Empty, TagName.Empty, true, list.Count == 0 ? SequenceStyle.Flow : SequenceStyle.Block));
                foreach (var item in list)
                {
                    Emit(emitter, item, sourceOf);
                }

                emitter.Emit(new SequenceEnd());
                break;
            case JsonValue value when sourceOf?.Invoke(value, null) is { } source:
                EmitText(emitter, source.Value, source);
                break;
            case JsonValue value when value.GetValueKind() == JsonValueKind.String:
                EmitText(emitter, value.GetValue<string>());
                break;
            default:
                emitter.Emit(new Scalar(AnchorName.Empty, TagName.Empty, node?.ToJsonString() ?? "null", ScalarStyle.Plain, true, false));
                break;
        }
    }

    private static void EmitText(Emitter emitter, string text, Scalar? source = null)
    {
        var style = source?.Style switch
        {
            null => IsPlain(text) ? ScalarStyle.Plain : ScalarStyle.DoubleQuoted,
            ScalarStyle.Folded => ScalarStyle.Literal,
            { } written => written,
        };
        var tag = source?.Tag ?? TagName.Empty;
        emitter.Emit(new Scalar(AnchorName.Empty, tag, text, style, tag.IsEmpty, tag.IsEmpty));
    }

    /// <summary>Only what no YAML reader takes for a number, a boolean, a date or null.</summary>
    private static bool IsPlain(string text) =>
        text.Length > 1 && char.IsAsciiLetter(text[0]) && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '-' or '/')
        && text.ToLowerInvariant() is not ("true" or "false" or "null" or "yes" or "no" or "on" or "off");
}
