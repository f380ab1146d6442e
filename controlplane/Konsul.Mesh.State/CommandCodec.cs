using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Konsul.Mesh.State.Catalog;
using Konsul.Mesh.State.Commands;

namespace Konsul.Mesh.State;

/// <summary>
/// Commands as bytes: 'K', kind, version, then JSON; of a batch, each command behind its length (u32, little endian).
/// A change that an older reader would misread writes that kind in a version above <see cref="NewestVersion"/>, and raises it.
/// </summary>
public static class CommandCodec
{
    private const byte Magic = (byte)'K';
    private const byte Version = 1;

    /// <summary>Stored logs have versions up to this one. All have the same encoding: they differ only in who may read them.</summary>
    private const byte NewestVersion = 5;

    private const int HeaderSize = 3;
    private const byte BatchKind = 1;

    public static byte[] Encode(Command command)
    {
        if (command is Batch batch)
        {
            return EncodeBatch(batch);
        }

        var type = StateView.Schema.TypeOf(command);
        using var stream = new MemoryStream();
        stream.Write([Magic, type.Kind, Version]);
        JsonSerializer.Serialize(stream, command, type.Json);
        return stream.ToArray();
    }

    /// <summary>Encodes a registration of any size without buffering it.</summary>
    public static void Encode(Register command, IBufferWriter<byte> output)
    {
        var type = StateView.Schema.TypeOf(command);
        output.Write([Magic, type.Kind, Version]);
        using var writer = new Utf8JsonWriter(output);
        JsonSerializer.Serialize(writer, command, type.Json);
    }

    /// <exception cref="UnknownCommandException">A kind or version of a newer program.</exception>
    /// <exception cref="MalformedCommandException">Not a command.</exception>
    public static Command Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderSize || bytes[0] != Magic)
        {
            throw new MalformedCommandException("The log entry has no valid command header.");
        }

        var type = StateView.Schema.Commands.GetValueOrDefault(bytes[1]);
        if (bytes[2] < Version || bytes[2] > NewestVersion || (type is null && bytes[1] != BatchKind))
        {
            throw new UnknownCommandException(
                $"The log contains an unsupported command (kind {bytes[1]}, version {bytes[2]}): a newer version wrote it. Upgrade "
                + $"this server.");
        }

        var body = bytes[HeaderSize..];
        return type is null ? DecodeBatch(body) : Decode(body, type.Json);
    }

    /// <summary>The command's kind as a metric label, such as <c>kv_set</c>; <c>unknown</c> if unrecognized.</summary>
    public static string NameOf(ReadOnlySpan<byte> bytes) => bytes switch
    {
        [Magic, BatchKind, _, ..] => "batch",
        [Magic, var kind, _, ..] when StateView.Schema.Commands.TryGetValue(kind, out var type) => type.Name,
        _ => "unknown",
    };

    private static byte[] EncodeBatch(Batch batch)
    {
        using var stream = new MemoryStream();
        stream.Write([Magic, BatchKind, Version]);
        Span<byte> length = stackalloc byte[4];
        foreach (var command in batch.Commands)
        {
            var bytes = Encode(command);
            BinaryPrimitives.WriteInt32LittleEndian(length, bytes.Length);
            stream.Write(length);
            stream.Write(bytes);
        }

        return stream.ToArray();
    }

    private static Command Decode(ReadOnlySpan<byte> body, JsonTypeInfo type)
    {
        try
        {
            return (Command?)JsonSerializer.Deserialize(body, type) ?? throw new MalformedCommandException("The command is null.");
        }
        catch (Exception e)
            when (e is JsonException or FormatException or InvalidOperationException or ArgumentException or NotSupportedException)
        {
            throw new MalformedCommandException($"The command is not a {type.Type.Name}: {e.Message}", e);
        }
    }

    private static Batch DecodeBatch(ReadOnlySpan<byte> body)
    {
        var commands = ImmutableArray.CreateBuilder<Command>();
        while (!body.IsEmpty)
        {
            var length = body.Length < 4 ? -1 : BinaryPrimitives.ReadInt32LittleEndian(body);
            if (length < 0 || length > body.Length - 4 || commands.Count == Batch.MaxCommands)
            {
                throw new MalformedCommandException(
                    $"Command {commands.Count} of the batch has an invalid length, or the batch has too many commands.");
            }

            var bytes = body.Slice(4, length);
            if (length > 1 && bytes[1] == BatchKind)
            {
                throw new MalformedCommandException("Batches cannot be nested.");
            }

            commands.Add(Decode(bytes));
            body = body[(4 + length)..];
        }

        return new Batch { Commands = commands.DrainToImmutable() };
    }
}
