namespace Konsul.Mesh.Model.Text;

/// <summary>Decodes configuration files: UTF-8, or UTF-16 or UTF-32 with a byte order mark, with any line ending.</summary>
public static class ConfigText
{
    /// <summary>Reads at most <paramref name="maxBytes"/> and a little more, so an endless pipe or device is rejected too.</summary>
    /// <returns>The text with LF line endings; null if the stream is larger than the limit.</returns>
    /// <exception cref="ConfigFileException">Bytes that are not valid text, or a Markdown code fence.</exception>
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

        var decoded = UnicodeText.Decode(bytes.GetBuffer().AsMemory(0, (int)bytes.Length));
        var text = decoded.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
        return text.AsSpan().TrimStart().StartsWith("```", StringComparison.Ordinal)
            ? throw new ConfigFileException(1, "the file starts with a Markdown code fence; remove the lines with ```")
            : text;
    }
}
