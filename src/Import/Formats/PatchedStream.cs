namespace MiniMilvus.Import.Formats;

/// <summary>Reads a file as if some of its bytes had other values. It does not own the file.</summary>
/// <param name="patches">The values by their position.</param>
internal sealed class PatchedStream(Stream file, IReadOnlyDictionary<long, byte> patches) : Stream
{
    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => false;

    public override long Length => file.Length;

    public override long Position
    {
        get => file.Position;
        set => file.Position = value;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override int Read(Span<byte> buffer)
    {
        var start = file.Position;
        var count = file.Read(buffer);
        foreach (var (position, value) in patches)
        {
            if (position >= start && position < start + count)
            {
                buffer[(int)(position - start)] = value;
            }
        }

        return count;
    }

    public override long Seek(long offset, SeekOrigin origin) => file.Seek(offset, origin);

    public override void Flush()
    {
    }

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
}
