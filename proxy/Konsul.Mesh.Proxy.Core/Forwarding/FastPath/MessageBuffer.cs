using System.Buffers;
using System.Globalization;
using System.Text;
using Konsul.Mesh.Model.Headers;
using Konsul.Mesh.Proxy.Core.HttpRules;
using Konsul.Mesh.Transport.Buffers;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.Primitives;

namespace Konsul.Mesh.Proxy.Core.Forwarding.FastPath;

/// <summary>
/// The part of a message that goes to the next hop in one write: its head in HTTP/1.1 text form, body bytes and trailers, each optional.
/// It holds a pooled block only between the first append and <see cref="Clear"/>. The head can be edited until <see cref="EndHead"/>.
/// </summary>
internal sealed class MessageBuffer(BufferBudget budget) : IHeaderEditor, IBufferWriter<byte>
{
    /// <summary>Four hexadecimal digits and a line end.</summary>
    private const int SizeLine = 6;

    /// <summary>Left free behind the body, so that the last chunk and short trailers need no larger block.</summary>
    private const int Slack = 128;

    private IMemoryOwner<byte>? _block;
    private Memory<byte> _memory;
    private int _headLength;
    private int _trailersAt = -1;
    private int _chunkSize;

    public int Count { get; private set; }

    /// <summary>Whether a field name may have punctuation other than '-'.</summary>
    public bool HasUnusualNames { get; set; }

    /// <summary>A Bloom filter of the field names, so that looking for an absent one rarely needs a scan. All ones if unknown.</summary>
    public ulong Names { get; set; } = ulong.MaxValue;

    /// <summary>Whether it should be written before more is added.</summary>
    public bool IsFull => Count > ChunkSize - 1024;

    public ReadOnlyMemory<byte> Written => _memory[..Count];

    public ReadOnlySpan<byte> Head => _memory.Span[.._headLength];

    public ReadOnlyMemory<byte> Body => _memory[_headLength..(_trailersAt < 0 ? Count : _trailersAt)];

    public ReadOnlyMemory<byte> Trailers => _trailersAt < 0 ? default : _memory[_trailersAt..Count];

    /// <summary>Fixed from its first use until <see cref="Clear"/>.</summary>
    private int ChunkSize => _chunkSize > 0 ? _chunkSize : _chunkSize = budget.ChunkSize;

    /// <summary>The bit position of a field name in <see cref="Names"/>, ignoring case.</summary>
    public static int SlotOf(int length, int first, int last) => (length + (3 * (first | 0x20)) + (7 * (last | 0x20))) & 63;

    /// <summary>Free space of at least that size. <see cref="Advance"/> follows.</summary>
    public Span<byte> GetSpan(int size)
    {
        if (_memory.Length - Count < size)
        {
            var larger = budget.Pool.Rent(Count + size);
            Written.CopyTo(larger.Memory);
            _block?.Dispose();
            (_block, _memory) = (larger, larger.Memory);
        }

        return _memory.Span[Count..];
    }

    Memory<byte> IBufferWriter<byte>.GetMemory(int sizeHint)
    {
        _ = GetSpan(Math.Max(sizeHint, 1));
        return _memory[Count..];
    }

    Span<byte> IBufferWriter<byte>.GetSpan(int sizeHint) => GetSpan(Math.Max(sizeHint, 1));

    public void Advance(int count) => Count += count;

    public void Append(ReadOnlySpan<byte> bytes)
    {
        if (!bytes.IsEmpty)
        {
            bytes.CopyTo(GetSpan(bytes.Length));
            Count += bytes.Length;
        }
    }

    /// <param name="reason">Null for the standard phrase.</param>
    public void AppendStatusLine(int status, string? reason = null) =>
        Append(Encoding.ASCII.GetBytes($"HTTP/1.1 {status} {reason ?? ReasonPhrases.GetReasonPhrase(status)}\r\n"));

    public StringValues Header(string name) => MayContain(name) ? FieldLines.OfHead(Written.Span).Find(name) : default;

    public ReadOnlySpan<char> Peek(string name, Span<char> scratch)
    {
        if (!MayContain(name))
        {
            return default;
        }

        var fields = FieldLines.OfHead(Written.Span);
        if (!fields.MoveTo(name))
        {
            return default;
        }

        var value = fields.Value;
        return value.Length > scratch.Length || fields.MoveTo(name) ? Header(name).ToString()
            : scratch[..Encoding.Latin1.GetChars(value, scratch)];
    }

    public void Append(string name, string value) => Append(name, value.AsSpan());

    /// <summary>The caller has made sure that the name is a token and that the value has no line end.</summary>
    public void Append(string name, ReadOnlySpan<char> value)
    {
        var line = GetSpan(name.Length + value.Length + 4)[..(name.Length + value.Length + 4)];
        Encoding.Latin1.GetBytes(name, line);
        ": "u8.CopyTo(line[name.Length..]);
        Encoding.Latin1.GetBytes(value, line[(name.Length + 2)..]);
        "\r\n"u8.CopyTo(line[^2..]);
        Count += line.Length;
        HasUnusualNames |= HeaderName.IsUnusual(name);
        Names |= 1UL << SlotOf(name.Length, name[0], name[^1]);
    }

    public void Remove(string name)
    {
        if (!MayContain(name))
        {
            return;
        }

        for (var fields = FieldLines.OfHead(Written.Span); fields.MoveTo(name); fields = new FieldLines(Written.Span, fields.Start))
        {
            Replace(fields.Start, fields.End, "");
        }
    }

    public void RemoveOtherSpellings(string name)
    {
        if (!HasUnusualNames && !HeaderName.IsUnusual(name))
        {
            return;
        }

        for (var fields = FieldLines.OfHead(Written.Span); fields.MoveNext();)
        {
            if (fields.Name.Length == name.Length && HeaderName.IsOtherSpelling(Encoding.Latin1.GetString(fields.Name), name))
            {
                Replace(fields.Start, fields.End, "");
                fields = new FieldLines(Written.Span, fields.Start);
            }
        }
    }

    /// <summary>Replaces the target in the request line.</summary>
    public void SetTarget(string target)
    {
        var (start, end) = FindTarget();
        Replace(start, end, target);
    }

    public void EditTarget(Func<string, string> edit)
    {
        var (start, end) = FindTarget();
        Replace(start, end, edit(Encoding.Latin1.GetString(Written.Span[start..end])));
    }

    public void Replace(int start, int end, string text)
    {
        var growth = text.Length - (end - start);
        GetSpan(growth);
        _memory.Span[end..Count].CopyTo(_memory.Span[(end + growth)..]);
        Encoding.Latin1.GetBytes(text, _memory.Span[start..]);
        Count += growth;
    }

    public void EndHead()
    {
        Append("\r\n"u8);
        _headLength = Count;
    }

    /// <summary>Space for the next body bytes, unless <see cref="IsFull"/>. <see cref="AdvanceBody"/> follows.</summary>
    public Memory<byte> GetBodyMemory(long sizeHint, bool isChunked)
    {
        GetSpan((int)Math.Min(Math.Max(1, sizeHint) + SizeLine + Slack, ChunkSize - Count));
        return _memory[(Count + (isChunked ? SizeLine : 0))..(Math.Min(_memory.Length, ChunkSize) - Slack)];
    }

    /// <summary>Chunks are always framed anew, so no framing of the sender reaches the next hop.</summary>
    public void AdvanceBody(int count, bool isChunked)
    {
        if (isChunked && count > 0)
        {
            var chunk = _memory.Span[Count..];
            count.TryFormat(chunk, out var digits, "x", CultureInfo.InvariantCulture);
            "\r\n"u8.CopyTo(chunk[digits..]);
            chunk.Slice(SizeLine, count).CopyTo(chunk[(digits + 2)..]);
            "\r\n"u8.CopyTo(chunk[(digits + 2 + count)..]);
            count += digits + 4;
        }

        Count += count;
    }

    /// <summary>Ends the body. Trailer lines may be appended until <see cref="EndTrailers"/>.</summary>
    public void BeginTrailers(bool isChunked)
    {
        Append(isChunked ? "0\r\n"u8 : default);
        _trailersAt = Count;
    }

    public void EndTrailers(bool isChunked) => Append(isChunked ? "\r\n"u8 : default);

    /// <summary>While it is empty: takes over a block, of which <paramref name="body"/> is a part.</summary>
    public void Adopt(IMemoryOwner<byte> block, Memory<byte> body)
    {
        _block?.Dispose();
        (_block, _memory, Count) = (block, body, body.Length);
    }

    /// <summary>Takes over the content of another buffer, which is left empty.</summary>
    public void TakeFrom(MessageBuffer other)
    {
        (_block, _memory, _headLength, Count) = (other._block, other._memory, other._headLength, other.Count);
        other._block = null;
        other.Clear();
    }

    public void Clear()
    {
        _block?.Dispose();
        (_block, _memory, _headLength, _trailersAt, Count) = (null, default, 0, -1, 0);
        (HasUnusualNames, Names, _chunkSize) = (false, ulong.MaxValue, 0);
    }

    private (int Start, int End) FindTarget()
    {
        var start = Written.Span.IndexOf((byte)' ') + 1;
        return (start, start + Written.Span[start..].IndexOf((byte)' '));
    }

    private bool MayContain(string name) => name.Length > 0 && (Names & (1UL << SlotOf(name.Length, name[0], name[^1]))) != 0;
}
