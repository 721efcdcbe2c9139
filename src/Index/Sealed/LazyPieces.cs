using System.Buffers;

namespace MiniMilvus.Index.Sealed;

/// <summary>
/// Pieces of a file that are generated when they are read. Only the latest is kept, so a sequential reader never holds the whole file, and
/// a retry generates it again. Buffers are not reused, because a reader may hold several pieces at once.
/// </summary>
internal sealed class LazyPieces
{
    private volatile Tuple<Piece, byte[]>? _latest;

    /// <param name="write">Fills a zeroed buffer, with the same bytes on every call.</param>
    public ReadOnlyMemory<byte> Create(int length, Action<byte[]> write) => new Piece(this, length, write).Memory;

    private sealed class Piece(LazyPieces pieces, int length, Action<byte[]> write) : MemoryManager<byte>
    {
        public override Memory<byte> Memory => CreateMemory(length);

        public override Span<byte> GetSpan() => Generate();

        public override MemoryHandle Pin(int elementIndex = 0) => Generate().AsMemory(elementIndex).Pin();

        public override void Unpin()
        {
        }

        protected override void Dispose(bool disposing)
        {
        }

        private byte[] Generate()
        {
            if (pieces._latest is var (piece, cached) && piece == this) return cached;
            var bytes = new byte[length];
            write(bytes);
            pieces._latest = new(this, bytes);
            return bytes;
        }
    }
}
