using System.Buffers;
using System.Text;

namespace Konsul.Mesh.Telemetry.Metrics;

/// <summary>Passes prometheus-net's output on as it is written, without empty families and with OpenMetrics' UNIT lines.</summary>
/// <remarks>
/// A family is a HELP line, a TYPE line and its samples. The first two are held back until a sample follows, and are dropped if another
/// family or the end comes first. It holds no more than those, an unfinished line and the result of one write.
/// </remarks>
internal sealed class ExpositionFilter(Stream output, bool isOpenMetrics) : Stream
{
    private static readonly string[] Units = ["seconds", "bytes", "ratio"];

    private readonly ArrayBufferWriter<byte> _line = new();
    private readonly ArrayBufferWriter<byte> _header = new();
    private readonly ArrayBufferWriter<byte> _passed = new();

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    /// <summary>Ends the writes to the output, in place of the tokens of the single calls.</summary>
    public CancellationToken Cancellation { get; init; }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Filter(buffer.Span);
        return _passed.WrittenCount > 0 ? output.WriteAsync(_passed.WrittenMemory, Cancellation) : default;
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override void Write(byte[] buffer, int offset, int count)
    {
        Filter(buffer.AsSpan(offset, count));
        output.Write(_passed.WrittenSpan);
    }

    public override void Flush() => output.Flush();

    public override Task FlushAsync(CancellationToken cancellationToken) => output.FlushAsync(Cancellation);

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    private void Filter(ReadOnlySpan<byte> text)
    {
        _passed.ResetWrittenCount();
        for (var end = text.IndexOf((byte)'\n'); end >= 0; end = text.IndexOf((byte)'\n'))
        {
            _line.Write(text[..(end + 1)]);
            AddLine(_line.WrittenSpan);
            _line.ResetWrittenCount();
            text = text[(end + 1)..];
        }

        _line.Write(text);
    }

    private void AddLine(ReadOnlySpan<byte> line)
    {
        if (line.StartsWith("# HELP "u8))
        {
            _header.ResetWrittenCount();
            _header.Write(line);
        }
        else if (line.StartsWith("# TYPE "u8))
        {
            _header.Write(line);
            if (isOpenMetrics)
            {
                AddUnit(Encoding.UTF8.GetString(line).Split(' ')[2]);
            }
        }
        else
        {
            // The only other comment is OpenMetrics' EOF.
            var isSample = !line.StartsWith("#"u8);
            _passed.Write(isSample ? _header.WrittenSpan : []);
            _passed.Write(line);
            _header.ResetWrittenCount();
        }
    }

    private void AddUnit(string family)
    {
        if (Array.Find(Units, unit => family.EndsWith("_" + unit, StringComparison.Ordinal)) is { } found)
        {
            _header.Write(Encoding.UTF8.GetBytes($"# UNIT {family} {found}\n"));
        }
    }
}
