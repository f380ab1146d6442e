using System.Text;
using Konsul.Mesh.Http.Frames;
using Konsul.Mesh.Http.Hpack;

namespace Konsul.Mesh.Proxy.Core.Tests.Http.Hpack;

public sealed class HpackRoundTripTests
{
    private const int Large = 1024 * 1024;

    /// <summary>The canonical code of each symbol, as a string of bits.</summary>
    private static readonly string[] Codes = MakeCodes();

    [Fact]
    public void Huffman_AnyBytesOfAnyLength_DecodeToThemselves()
    {
        var random = new Random(1);
        for (var i = 0; i < 3000; i++)
        {
            var (low, high) = (i % 3) switch { 0 => (0, 256), 1 => (32, 127), _ => ('0', '3') };
            var text = Enumerable.Range(0, i % 97).Select(_ => (byte)random.Next(low, high)).ToArray();

            Assert.Equal(text, Decode(Encode(text)));
        }
    }

    /// <summary>The encoding is unique, so input is valid exactly if it is what its result encodes to.</summary>
    [Fact]
    public void Huffman_RandomInput_IsRejectedOrIsTheEncodingOfItsResult()
    {
        var random = new Random(2);
        var accepted = 0;
        for (var i = 0; i < 3000; i++)
        {
            var input = Enumerable.Range(0, i % 20).Select(_ => (byte)(random.Next(4) == 0 ? 0xFF : random.Next(256))).ToArray();
            try
            {
                Assert.Equal(input, Encode(Decode(input)));
                accepted++;
            }
            catch (Http2Exception e)
            {
                Assert.Equal(Http2ErrorCode.Compression, e.Code);
            }
        }

        Assert.InRange(accepted, 300, 2700);
    }

    [Fact]
    public void LongLiteral_RepeatedOrChangedAtAnyPosition_DecodesToItself()
    {
        var (decoder, token) = (new HpackDecoder(Large), new string('a', 501));
        for (var at = 0; at < token.Length; at++)
        {
            // 'c' has a code as long as that of 'a'.
            var (similar, invalid) = (token.Remove(at, 1).Insert(at, "c"), token.Remove(at, 1).Insert(at, "\n"));
            foreach (var value in new[] { token, token, token, similar, invalid, invalid, invalid })
            {
                var fields = decoder.Decode([0x10, .. Text("authorization"), .. Text(value)]);

                Assert.Equal(value, Encoding.Latin1.GetString(fields.ValueOf(fields.Fields[0])));
                Assert.Equal(value == invalid ? ValueKind.LineEnd : ValueKind.Valid, fields.Fields[0].ValueKind);
            }
        }
    }

    [Fact]
    public void DynamicTable_RandomInsertionsAndResizes_MatchesAList()
    {
        var random = new Random(3);
        var decoder = new HpackDecoder(Large);
        var model = new List<(string Name, string Value)>();
        var limit = 4096;
        for (var i = 0; i < 4000; i++)
        {
            var block = new List<byte>();
            if (random.Next(200) == 0)
            {
                limit = random.Next(2) == 0 ? 4096 : random.Next(4097);
                block.AddRange(Integer(0x20, 5, limit));
                Evict();
            }

            // A name may refer to the entry that this insertion evicts.
            var named = model.Count > 0 && random.Next(2) == 0 ? model.Count - 1 : -1;
            var name = named < 0 ? $"n{i % 10}" : model[named].Name;
            var longest = random.Next(300) == 0 ? 5000 : i % 1000 < 500 ? 2 : 90;
            var value = new string((char)('a' + (i % 26)), random.Next(longest));
            block.AddRange(named < 0 ? [0x40, .. Text(name)] : Integer(0x40, 6, 62 + named));
            block.AddRange(Text(value));
            model.Insert(0, (name, value));
            Evict();
            block.AddRange(Enumerable.Range(62, i % 7 == 0 ? model.Count : 0).SelectMany(index => Integer(0x80, 7, index)));

            string[] expected = [$"{name}: {value}", .. i % 7 == 0 ? model.Select(f => $"{f.Name}: {f.Value}") : []];
            Assert.Equal(expected, HpackDecoderTests.Lines(decoder.Decode([.. block])));
        }

        Assert.Throws<Http2Exception>(() => decoder.Decode([.. Integer(0x80, 7, 62 + model.Count)]));

        void Evict()
        {
            for (var size = model.Sum(f => f.Name.Length + f.Value.Length + 32); size > limit; model.RemoveAt(model.Count - 1))
            {
                size -= model[^1].Name.Length + model[^1].Value.Length + 32;
            }
        }
    }

    [Theory]
    [InlineData(
        "POST /a?b HTTP/1.1|Accept: */*|HOST: api:80|Connection: close|TE: Trailers|Transfer-Encoding: chunked|X-Empty: |Hosts: 2",
        ":method: POST|:scheme: http|:path: /a?b|:authority: api:80|accept: */*|te: trailers|x-empty: |hosts: 2")]
    [InlineData(
        "OPTIONS * HTTP/1.1|Host: |TE: gzip|Upgrade: x|Keep-Alive: 1|Proxy-Connection: a|Content-Length: 0",
        ":method: OPTIONS|:scheme: http|:path: *|content-length: 0")]
    [InlineData("HTTP/1.1 200 OK|Host: a|WWW-Authenticate: b: c|Connection: close", ":status: 200|host: a|www-authenticate: b: c")]
    [InlineData("HTTP/1.1 418 |X-A: \u00e9", ":status: 418|x-a: \u00e9")]
    public void Writer_HeadText_DecodesToItsFields(string head, string expected)
    {
        var text = Encoding.Latin1.GetBytes(head.Replace("|", "\r\n", StringComparison.Ordinal) + "\r\n\r\n");
        var block = HpackWriter.Begin();
        if (head.StartsWith("HTTP/", StringComparison.Ordinal))
        {
            block.WriteResponse(text);
        }
        else
        {
            block.WriteRequest(text);
        }

        Assert.Equal(expected, string.Join('|', HpackDecoderTests.Lines(new HpackDecoder(Large).Decode(block.Written))));
    }

    [Fact]
    public void Writer_StaticNamesAndLongFields_DecodeToThemselves()
    {
        string[] lines =
        [
            .. HpackStaticTable.Fields.Where(f => f.Name is not ([':', ..] or "transfer-encoding")).Select(f => $"{f.Name}: 1"),
            .. new[] { 126, 127, 128, 255, 20_000 }.Select(length => $"{new string('n', length)}: {new string('v', length)}"),
        ];
        var block = HpackWriter.Begin();

        block.WriteFields(Encoding.ASCII.GetBytes(string.Concat(lines.Select(l => l + "\r\n"))), skipsHost: false);

        Assert.Equal(lines, HpackDecoderTests.Lines(new HpackDecoder(Large).Decode(block.Written)));
        Assert.Equal([15, 0, 1, (byte)'1'], block.Written[..4].ToArray());
    }

    /// <summary>A string literal, Huffman-coded if its length is odd.</summary>
    internal static byte[] Text(string text)
    {
        var isCoded = text.Length % 2 == 1;
        var bytes = isCoded ? Encode(Encoding.Latin1.GetBytes(text)) : Encoding.Latin1.GetBytes(text);
        return [.. Integer(isCoded ? 0x80 : 0, 7, bytes.Length), .. bytes];
    }

    private static IEnumerable<byte> Integer(int pattern, int prefixBits, int value)
    {
        var prefix = (1 << prefixBits) - 1;
        yield return (byte)(pattern | Math.Min(value, prefix));
        for (value -= prefix; value >= 0; value = value < 128 ? -1 : value >> 7)
        {
            yield return (byte)(value < 128 ? value : value | 128);
        }
    }

    private static byte[] Decode(byte[] input)
    {
        var output = new byte[Huffman.GetBufferSize(input.Length)];
        return output[..Huffman.Decode(input, output)];
    }

    private static byte[] Encode(byte[] text) =>
        [.. string.Concat(text.Select(b => Codes[b])).Chunk(8).Select(bits => Convert.ToByte(new string(bits).PadRight(8, '1'), 2))];

    private static string[] MakeCodes()
    {
        var lengths = Huffman.Lengths.ToArray();
        var codes = new string[lengths.Length];
        var (code, last) = (0, 0);
        foreach (var symbol in Enumerable.Range(0, lengths.Length).OrderBy(s => lengths[s]))
        {
            code <<= lengths[symbol] - last;
            last = lengths[symbol];
            codes[symbol] = Convert.ToString(code++, 2).PadLeft(last, '0');
        }

        return codes;
    }
}
