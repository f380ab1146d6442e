using Konsul.Mesh.Http.Messages;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.Forwarding.Yarp;

/// <summary>
/// A copy of headers that is kept for long and seldom read. It is one array of names and values, each in UTF-8 behind its length, and takes
/// about as much memory as the headers did on the wire.
/// </summary>
internal readonly struct PackedHeaders
{
    private readonly byte[] _bytes;

    public PackedHeaders(IEnumerable<KeyValuePair<string, StringValues>> headers)
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        foreach (var (name, values) in headers)
        {
            foreach (var value in values)
            {
                writer.Write(name);
                writer.Write(value ?? "");
            }
        }

        _bytes = bytes.ToArray();
    }

    /// <summary>One value per field line of that name, ignoring case.</summary>
    public StringValues this[string name]
    {
        get
        {
            var values = StringValues.Empty;
            foreach (var line in Lines().Where(line => HttpSyntax.IsSameName(line.Key, name)))
            {
                values = StringValues.Concat(values, line.Value);
            }

            return values;
        }
    }

    /// <summary>One entry for each field line, in order.</summary>
    public IEnumerable<KeyValuePair<string, StringValues>> Lines()
    {
        using var reader = new BinaryReader(new MemoryStream(_bytes));
        while (reader.BaseStream.Position < _bytes.Length)
        {
            var name = reader.ReadString();
            var value = reader.ReadString();
            yield return new(name, value);
        }
    }
}
