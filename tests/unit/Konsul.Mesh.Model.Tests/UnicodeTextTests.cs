using System.Text;
using Konsul.Mesh.Model.Text;

namespace Konsul.Mesh.Model.Tests;

public sealed class UnicodeTextTests
{
    [Theory]
    [InlineData("utf-8", "")]
    [InlineData("utf-8", "\uFEFF")]
    [InlineData("utf-16", "\uFEFF")]
    [InlineData("utf-16BE", "\uFEFF")]
    [InlineData("utf-32", "\uFEFF")]
    public void Decode_UnicodeEncoding_GivesTheTextWithoutItsMark(string encoding, string mark)
    {
        // Several characters straddle the ends of the reader's buffer.
        var text = string.Concat(Enumerable.Repeat("Köln 😀\r\n", 2000));

        Assert.Equal(text, UnicodeText.Decode(Encoding.GetEncoding(encoding).GetBytes(mark + text)));
        Assert.Equal("", UnicodeText.Decode(Encoding.GetEncoding(encoding).GetBytes(mark)));
    }

    [Fact]
    public void Decode_ReplacementCharacterInValidUtf8_IsKept() => Assert.Equal("a\uFFFD", UnicodeText.Decode("a\uFFFD"u8.ToArray()));

    [Theory]
    [InlineData("610A62F663", 2)] // Latin-1
    [InlineData("EFBBBF610D0A0DF6", 3)] // Latin-1 behind a UTF-8 mark, after CRLF and CR
    [InlineData("61E282", 1)] // UTF-8 that ends within a character
    [InlineData("FFFE61000A0062", 2)] // UTF-16 that ends within a code unit
    [InlineData("FFFE00D86100", 1)] // UTF-16 with a lone surrogate
    public void Decode_InvalidBytes_NamesTheirLine(string hex, int line)
    {
        var failure = Assert.Throws<ConfigFileException>(() => UnicodeText.Decode(Convert.FromHexString(hex)));

        Assert.Equal(line, failure.Line);
    }
}
