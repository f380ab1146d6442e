using System.Text.Unicode;

namespace Konsul.Mesh.Model.Text;

/// <summary>Turns bytes into text as <see cref="StreamReader"/> does: UTF-8, or the encoding that a byte order mark names.</summary>
public static class UnicodeText
{
    /// <summary>What a decoder puts in place of invalid bytes.</summary>
    public const char Replacement = '\uFFFD';

    /// <exception cref="ConfigFileException">The bytes are not valid text.</exception>
    public static string Decode(ReadOnlyMemory<byte> bytes)
    {
        var text = DecodeLossy(bytes);

        // In valid UTF-8, a replacement character is the author's own.
        return Utf8.IsValid(bytes.Span) ? text : RequireIntact(text);
    }

    /// <summary>For formats such as PEM, which ignore any text that is not their own ASCII.</summary>
    public static string DecodeLossy(ReadOnlyMemory<byte> bytes)
    {
        using var reader = new StreamReader(new ReadOnlyMemoryStream(bytes));
        return reader.ReadToEnd();
    }

    /// <summary>Checks what a reader has decoded. A strict encoding would not name the line, nor apply to UTF-16.</summary>
    /// <exception cref="ConfigFileException">The reader has replaced invalid bytes.</exception>
    public static string RequireIntact(string text)
    {
        var invalid = text.IndexOf(Replacement, StringComparison.Ordinal);
        if (invalid < 0)
        {
            return text;
        }

        var line = text[..invalid].ReplaceLineEndings("\n").Count('\n') + 1;
        throw new ConfigFileException(line, "invalid UTF-8; save the file as UTF-8");
    }
}
