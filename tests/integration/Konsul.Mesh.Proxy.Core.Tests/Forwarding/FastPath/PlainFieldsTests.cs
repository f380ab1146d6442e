using System.Text;
using System.Text.RegularExpressions;
using Konsul.Mesh.Proxy.Core.Forwarding.FastPath;
using Konsul.Mesh.Transport.Buffers;

namespace Konsul.Mesh.Proxy.Core.Tests.Forwarding.FastPath;

public sealed partial class PlainFieldsTests
{
    private static readonly string[] Known = ["te", "http2-settings", "proxy-connection", "x-forwarded-client-cert"];
    private static readonly PlainFields Fields = new((FieldAction.Special, Known));

    /// <summary>The lengths and the bytes behind the head put each position in a vector and in the remainder.</summary>
    [Theory]
    [InlineData("a", 0)]
    [InlineData("TE", 1)]
    [InlineData("HTTP2-Settings", 15)]
    [InlineData("Proxy-Connection", 14)]
    [InlineData("X-Forwarded-Client-Cert", 40)]
    [InlineData("a-name-that-is-longer-than-two-vectors", 170)]
    public void TryCopy_AnyByteAtAnyPosition_FollowsTheGrammar(string name, int valueLength)
    {
        var (original, to) = ($"{name}: {new string('v', valueLength)}", new MessageBuffer(new BufferBudget()));
        var cases = from at in Enumerable.Range(0, original.Length)
                    from value in Enumerable.Range(0, 256)
                    from behind in new[] { 0, 70 }
                    select ($"{original[..at]}{(char)value}{original[(at + 1)..]}\r\n", new string('x', behind));
        foreach (var (line, body) in cases)
        {
            var field = PlainLine().Match(line).Groups["name"];

            var isPlain = Fields.TryCopy(Encoding.Latin1.GetBytes($"{line}\r\n{body}"), 0, to, out var head);

            Assert.True(isPlain == (field.Success && !Known.Contains(field.Value.ToLowerInvariant())), line);
            if (isPlain is true)
            {
                Assert.Equal(line, Encoding.Latin1.GetString(to.Written.Span));
                var isUnusual = field.Value.Any(c => c != '-' && !char.IsAsciiLetterOrDigit(c));
                Assert.True(head.Read == line.Length + 2 && head.HasUnusualNames == isUnusual, line);
            }

            to.Clear();
        }
    }

    [Fact]
    public void TryCopy_AnyPrefixOfAHead_IsIncomplete()
    {
        var head = Encoding.ASCII.GetBytes($"a: b\r\nlong: {new string('v', 200)}\r\nempty: \r\n\r\n");

        var budget = new BufferBudget();
        Assert.All(
            Enumerable.Range(0, head.Length), n => Assert.Null(Fields.TryCopy(head.AsSpan(0, n), 0, new MessageBuffer(budget), out _)));
    }

    [GeneratedRegex(@"\A(?<name>[-!#$%&'*+.^_`|~0-9A-Za-z]+): ([!-~\x80-\xff]([ -~\x80-\xff]*[!-~\x80-\xff])?)?\r\n\z")]
    private static partial Regex PlainLine();
}
