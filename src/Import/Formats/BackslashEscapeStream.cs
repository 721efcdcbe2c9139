namespace MiniMilvus.Import.Formats;

/// <summary>
/// Rewrites CSV with Spark's escapes as RFC 4180, because the CSV library reads either quotes or escapes. Within quotes, <c>\"</c> becomes
/// <c>""</c> and <c>\\</c> becomes <c>\</c>. Every other backslash is text. The source stays open.
/// </summary>
/// <param name="trims">Spaces may precede an opening quote.</param>
internal sealed class BackslashEscapeStream(Stream source, char separator, bool trims) : Stream
{
    private const int BufferBytes = 16 * 1024;
    private const byte Quote = (byte)'"';
    private const byte Backslash = (byte)'\\';

    private readonly byte[] _input = new byte[BufferBytes];

    /// <summary>The extra byte is for a backslash at the end of the previous input.</summary>
    private readonly byte[] _output = new byte[BufferBytes + 1];
    private int _start;
    private int _end;
    private Place _place = Place.BeforeCell;

    private enum Place
    {
        BeforeCell,
        Unquoted,
        Quoted,
        AfterBackslash,
        AfterQuote,
    }

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (_start == _end)
        {
            var read = await source.ReadAsync(_input, cancellationToken);
            if (read == 0)
            {
                return 0;
            }

            (_start, _end) = (0, 0);
            foreach (var next in _input.AsSpan(0, read))
            {
                Rewrite(next);
            }
        }

        var count = Math.Min(buffer.Length, _end - _start);
        _output.AsMemory(_start, count).CopyTo(buffer);
        _start += count;
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override void Flush() => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    private void Rewrite(byte next)
    {
        if (_place == Place.AfterBackslash && next != Backslash)
        {
            _output[_end++] = next == Quote ? Quote : Backslash;
        }

        _place = (_place, next) switch
        {
            (Place.Quoted, Backslash) => Place.AfterBackslash,
            (Place.Quoted, Quote) => Place.AfterQuote,
            (Place.Quoted or Place.AfterBackslash, _) => Place.Quoted,
            (Place.BeforeCell or Place.AfterQuote, Quote) => Place.Quoted,
            _ when next == separator || next is (byte)'\n' or (byte)'\r' => Place.BeforeCell,
            (Place.BeforeCell, (byte)' ' or (byte)'\t') when trims => Place.BeforeCell,
            _ => Place.Unquoted,
        };
        if (_place != Place.AfterBackslash)
        {
            _output[_end++] = next;
        }
    }
}
