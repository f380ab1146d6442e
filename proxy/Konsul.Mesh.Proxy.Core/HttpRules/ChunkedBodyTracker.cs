using System.Buffers;

namespace Konsul.Mesh.Proxy.Core.HttpRules;

/// <summary>Finds the end of a chunked body in the bytes that Kestrel consumes. Kestrel has validated them, so this does not.</summary>
internal struct ChunkedBodyTracker
{
    /// <summary>The rest of the current chunk, with its CRLF.</summary>
    private long _skip;
    private long _size;
    private bool _isAfterSize;
    private bool _lineHasText;
    private bool _isInTrailers;

    /// <returns>True if the body ends in these bytes.</returns>
    public bool Advance(in ReadOnlySequence<byte> consumed)
    {
        var reader = new SequenceReader<byte>(consumed);
        while (true)
        {
            var skipped = Math.Min(_skip, reader.Remaining);
            reader.Advance(skipped);
            _skip -= skipped;
            if (!reader.TryRead(out var next))
                return false;
            if (next == '\n')
            {
                if (_isInTrailers && !_lineHasText)
                    return true;
                _isInTrailers |= _size == 0;
                (_skip, _size, _isAfterSize, _lineHasText) = (_isInTrailers ? 0 : _size + 2, 0, false, false);
            }
            else if (next != '\r')
            {
                _lineHasText = true;
                _isAfterSize |= _isInTrailers || !char.IsAsciiHexDigit((char)next);
                if (!_isAfterSize)
                    _size = ((_size << 4) | (uint)(next <= '9' ? next - '0' : (next | 0x20) - 'a' + 10)) & uint.MaxValue;
            }
        }
    }
}
