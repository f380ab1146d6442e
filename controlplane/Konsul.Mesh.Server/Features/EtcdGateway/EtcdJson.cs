using System.Buffers;
using System.Collections;
using System.Globalization;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Konsul.Mesh.Etcd.Protocol;

namespace Konsul.Mesh.Server.Features.EtcdGateway;

/// <summary>
/// Writes a response as JSON in steps. Protobuf's formatter builds one string, which takes several times the size of the keys, so it gets
/// a large message one field or one list element at a time.
/// </summary>
internal static class EtcdJson
{
    private const int SmallMessageBytes = 16 * 1024;

    private static readonly JsonFormatter Formatter = new(JsonFormatter.Settings.Default.WithPreserveProtoFieldNames(true));

    public static IEnumerable Message(IMessage message, IBufferWriter<byte> output) => Write(Pieces(message), output);

    /// <summary>One message of a stream.</summary>
    public static IEnumerable Line(IMessage message, IBufferWriter<byte> output) =>
        Write(Pieces(message).Prepend("""{"result":""").Append("}\n"), output);

    private static IEnumerable Write(IEnumerable<string> pieces, IBufferWriter<byte> output)
    {
        foreach (var piece in pieces)
        {
            Encoding.UTF8.GetBytes(piece, output);
            yield return null;
        }
    }

    private static IEnumerable<string> Pieces(object value) => value switch
    {
        IList list => Joined("[ ", list.Cast<object>().Select(Pieces), " ]"),
        IMessage message and not KeyValue when message.CalculateSize() > SmallMessageBytes => Joined("{ ", Members(message), " }"),
        _ => [Format(value)],
    };

    private static IEnumerable<IEnumerable<string>> Members(IMessage message) =>
        from field in message.Descriptor.Fields.InFieldNumberOrder()
        let value = field.Accessor.GetValue(message)
        where IsSet(field, value)
        select Pieces(value).Prepend($"\"{field.Name}\": ");

    /// <summary>Like the formatter, it leaves out the fields that have their default value.</summary>
    private static bool IsSet(FieldDescriptor field, object? value) => value switch
    {
        IList list => list.Count > 0,
        string text => text.Length > 0,
        IConvertible number => number.ToDouble(CultureInfo.InvariantCulture) != 0,
        _ => field.FieldType == FieldType.Bytes ? value is ByteString { IsEmpty: false } : value is not null,
    };

    private static IEnumerable<string> Joined(string open, IEnumerable<IEnumerable<string>> parts, string close) =>
        parts.SelectMany((part, position) => position == 0 ? part : part.Prepend(", ")).Prepend(open).Append(close);

    private static string Format(object value)
    {
        using var text = new StringWriter(CultureInfo.InvariantCulture);
        Formatter.WriteValue(text, value);
        return text.ToString();
    }
}
