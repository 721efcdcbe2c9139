using System.Runtime.CompilerServices;

namespace MiniMilvus.Index.Postings;

/// <summary>
/// Reads the frequencies of a query's terms in single rows of a block, so that BM25 needs no column. Rows may come in any order, but
/// ascending rows decode each posting at most once. Not thread-safe.
/// </summary>
internal sealed class TermFrequencies
{
    private readonly PackedPostings _block;
    private readonly Cursor[] _cursors;

    public TermFrequencies(PackedPostings block, ReadOnlySpan<QueryTerm> query)
    {
        (_block, _cursors, Values) = (block, new Cursor[query.Length], new byte[query.Length]);
        for (int i = 0; i < query.Length; i++) _cursors[i].ListOffset = block.Find(query[i].Term);
    }

    /// <summary>The frequency of each query term in the row that was last read.</summary>
    public byte[] Values { get; }

    /// <param name="row">Relative to the block.</param>
    /// <returns>False if a frequency was rounded when it was stored.</returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public bool TryRead(int row)
    {
        ReadOnlySpan<byte> bytes = _block.Bytes.Span;
        for (int i = 0; i < _cursors.Length; i++)
        {
            if (_cursors[i].ListOffset < 0) continue;
            var list = new PostingList(bytes[_cursors[i].ListOffset..], _block.Rows);
            Values[i] = list.IsDense ? list.Codes[row] : _cursors[i].Seek(list, row);
            if (Values[i] != 0 && !list.HasExactCounts) return false;
        }

        return true;
    }

    private struct Cursor
    {
        public int ListOffset;
        private int _sought, _chunk, _chunkOffset;
        private int _decoded; // The number of postings read from the chunk.
        private int _gaps; // The sum of their gaps.

        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public byte Seek(in PostingList list, int row)
        {
            const int size = PostingList.ChunkPostings;
            if (row < _sought) this = new Cursor { ListOffset = ListOffset };
            ReadOnlySpan<PostingChunk> chunks = list.Chunks;
            (int at, int offset, int decoded, int gaps) = (_chunk, _chunkOffset, _decoded, _gaps);
            for (; at + 1 < chunks.Length && chunks[at + 1].FirstRow <= row; decoded = gaps = 0) offset += chunks[at++].PackedBytes(size);

            PostingChunk chunk = chunks[at];
            ReadOnlySpan<byte> packed = list.Packed[offset..];
            (int codeBits, int count, int wanted) = (chunk.CodeBits, Math.Min(size, list.Count - (at * size)), row - chunk.FirstRow);
            (int width, int code) = (codeBits + chunk.GapBits, 0);
            for (; decoded < count; decoded++)
            {
                int posting = (int)PostingChunk.ReadBits(packed, decoded * width) & ((1 << width) - 1), next = gaps + (posting >> codeBits);
                if (next >= wanted)
                {
                    code = next == wanted ? (posting & ((1 << codeBits) - 1)) + 1 : 0;
                    break;
                }

                gaps = next;
            }

            (_sought, _chunk, _chunkOffset, _decoded, _gaps) = (row, at, offset, decoded, gaps);
            return (byte)code;
        }
    }
}
