using System.Buffers;
using System.Buffers.Text;
using System.Net.Http.Headers;
using System.Text;
using Konsul.Mesh.Http.Messages;

namespace Konsul.Mesh.Http.Http1;

/// <summary>Writes a request line and headers. Refuses what would change where one ends (RFC 9112 section 11.1).</summary>
internal ref struct RequestHead
{
    private const int FirstSize = 4096;

    private byte[] _buffer;
    private int _count;

    /// <param name="request">What to send.</param>
    /// <param name="length">Of the body; null is chunked if there is content.</param>
    /// <param name="hasBody">False also for content that only holds headers such as Content-Type.</param>
    /// <param name="count">Bytes written.</param>
    /// <returns>From the shared array pool.</returns>
    /// <exception cref="HttpRequestException">It cannot be written as it is.</exception>
    public static byte[] Write(HttpRequestMessage request, long? length, bool hasBody, out int count)
    {
        var target = HttpSyntax.TargetOf(request);
        var head = Begin(request.Method.Method, request.GetTarget() is { } original ? original : target);
        head.WriteFields(request.Headers);
        if (!request.Headers.NonValidated.Contains("Host"))
        {
            head.WriteField("Host", request.RequestUri!.Authority);
        }

        if (request.GetUpgrade() is { } protocols)
        {
            head.WriteField("Connection", "Upgrade");
            head.WriteField("Upgrade", protocols);
        }

        if (request.GetKeepAlive() is { } keepAlive)
        {
            head.WriteField("Keep-Alive", keepAlive);
        }

        head.WriteFraming(request, length, hasBody);
        return head.End(out count);
    }

    /// <summary>Writes the request line. Fields and <see cref="End"/> follow.</summary>
    private static RequestHead Begin(string method, ReadOnlySpan<char> target)
    {
        var head = new RequestHead { _buffer = ArrayPool<byte>.Shared.Rent(FirstSize) };
        head.WriteLine(method, target);
        return head;
    }

    /// <returns>A buffer from the shared array pool, which the caller returns.</returns>
    private byte[] End(out int count)
    {
        Append("\r\n");
        count = _count;
        return _buffer;
    }

    private void WriteLine(string method, ReadOnlySpan<char> target)
    {
        Append(method);
        Append(" ");
        Append(target);
        Append(" HTTP/1.1\r\n");
    }

    private void WriteFields(HttpHeaders headers)
    {
        foreach (var (name, values) in headers.NonValidated)
        {
            if (HttpSyntax.IsConnectionSpecific(name))
            {
                continue;
            }

            if (values.Count > 1 && name.Equals("Cookie", StringComparison.OrdinalIgnoreCase))
            {
                // RFC 9113 section 8.2.3.
                WriteField(name, string.Join("; ", values));
                continue;
            }

            foreach (var value in values)
            {
                WriteField(name, value);
            }
        }
    }

    private void WriteFraming(HttpRequestMessage request, long? length, bool hasBody)
    {
        if (request.Content is { } content)
        {
            WriteFields(content.Headers);
        }

        if (!hasBody)
        {
            // Who gets one of these without a length may wait for a body (RFC 9110 section 8.6).
            if (request.Method == HttpMethod.Post || request.Method == HttpMethod.Put || request.Method == HttpMethod.Patch)
            {
                Append("Content-Length: 0\r\n");
            }

            return;
        }

        if (length is null)
        {
            Append("Transfer-Encoding: chunked\r\n");
            return;
        }

        Append("Content-Length: ");
        Ensure(20);
        Utf8Formatter.TryFormat(length.Value, _buffer.AsSpan(_count), out var digits);
        _count += digits;
        Append("\r\n");
    }

    private void WriteField(string name, string value)
    {
        HttpSyntax.ValidateValue(name, value);
        Append(name);
        Append(": ");
        Append(value);
        Append("\r\n");
    }

    private void Append(ReadOnlySpan<char> text)
    {
        Ensure(text.Length);
        _count += Encoding.Latin1.GetBytes(text, _buffer.AsSpan(_count));
    }

    private void Ensure(int more)
    {
        if (_buffer.Length - _count >= more)
        {
            return;
        }

        var larger = ArrayPool<byte>.Shared.Rent(Math.Max(_buffer.Length * 2, _count + more));
        _buffer.AsSpan(0, _count).CopyTo(larger);
        ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = larger;
    }
}
