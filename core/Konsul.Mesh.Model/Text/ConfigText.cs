using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;

namespace Konsul.Mesh.Model.Text;

/// <summary>Decodes configuration files: UTF-8, or UTF-16 or UTF-32 with a byte order mark, with any line ending.</summary>
public static partial class ConfigText
{
    /// <summary>Reads at most <paramref name="maxBytes"/> and a little more, so an endless pipe or device is rejected too.</summary>
    /// <returns>The text with LF line endings; null if the stream is larger than the limit.</returns>
    /// <exception cref="ConfigFileException">Invalid UTF-8 outside a comment, or a Markdown code fence.</exception>
    public static string? Read(Stream stream, int maxBytes)
    {
        using var bytes = new MemoryStream();
        var block = new byte[16 * 1024];
        while (stream.Read(block) is > 0 and var read)
        {
            bytes.Write(block, 0, read);
            if (bytes.Length > maxBytes)
                return null;
        }

        var isUtf8 = Utf8.IsValid(bytes.GetBuffer().AsSpan(0, (int)bytes.Length));
        bytes.Position = 0;
        using var reader = new StreamReader(bytes, Encoding.UTF8, detectEncodingFromByteOrderMarks: true);
        var text = reader.ReadToEnd().Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
        if (!isUtf8)
            RejectReplacements(text);
        return text.AsSpan().TrimStart().StartsWith("```", StringComparison.Ordinal)
            ? throw new ConfigFileException(1, "the file starts with a Markdown code fence; remove the lines with ```")
            : text;
    }

    /// <summary>A comment in a legacy encoding is harmless, but a value would silently change.</summary>
    private static void RejectReplacements(string text)
    {
        var number = 0;
        foreach (var range in text.AsSpan().Split('\n'))
        {
            number++;
            var line = text.AsSpan(range);
            if (line.IndexOf('\uFFFD') is >= 0 and var invalid && !CommentStart().IsMatch(line[..invalid]))
                throw new ConfigFileException(number, "invalid UTF-8; save the file as UTF-8");
        }
    }

    [GeneratedRegex(@"(?<!\S)(?:#|//|/\*)")]
    private static partial Regex CommentStart();
}
