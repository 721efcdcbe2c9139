using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Index.Postings;

/// <summary>Builds a posting block from rows. Single-use and not thread-safe.</summary>
public sealed class PostingBlockBuilder(int firstRow) : IDisposable
{
    /// <summary>Limits the postings in a block, because sorting needs 16 bytes per posting.</summary>
    public const int PostingsMax = 1 << 21;

    private const int DigitBits = 11;
    private const int Radix = 1 << DigitBits;

    // Each entry packs a term (32 bits), a row (16 bits) and a weight (16 bits). The entries of each term are in row order.
    // They are in native memory, because the shared array pool would keep tens of megabytes for each thread.
    private NativeChunk<ulong> _entries = new(1024);
    private float[] _sums = new float[256];
    private int _count;

    public int Rows { get; private set; }

    public bool IsFull => Rows == PostingBlock.RowsMax || _count >= PostingsMax;

    private Span<ulong> Entries => _entries.GetSpan()[.._count];

    /// <summary>Appends a row. Terms must be distinct; zero weights are skipped.</summary>
    public void Add(ReadOnlySpan<SparseElement> terms)
    {
        double sum = 0;
        foreach (SparseElement term in terms)
        {
            sum += term.Value;
            if (term.Value > 0) Add(term.Index, Rows, PostingBlock.RoundUp(term.Value));
        }

        if (Rows == _sums.Length) Array.Resize(ref _sums, 2 * Rows);
        _sums[Rows++] = (float)sum;
    }

    public PostingBlock Build()
    {
        SortByTerm();
        ReadOnlySpan<ulong> entries = Entries;
        int terms = 0;
        for (int i = 0; i < entries.Length; i++) terms += i == 0 || TermOf(entries[i]) != TermOf(entries[i - 1]) ? 1 : 0;
        var (termIds, starts, maxWeights, postings) = (new uint[terms], new int[terms + 1], new ushort[terms], new uint[_count]);
        int term = -1;
        for (int i = 0; i < entries.Length; i++)
        {
            if (i == 0 || TermOf(entries[i]) != termIds[term])
            {
                termIds[++term] = TermOf(entries[i]);
                starts[term] = i;
            }

            postings[i] = (uint)entries[i];
            maxWeights[term] = Math.Max(maxWeights[term], (ushort)entries[i]); // Non-negative floats sort like their bits.
        }

        starts[terms] = _count;
        return new PostingBlock(firstRow, Rows, termIds, starts, postings, maxWeights, _sums.AsSpan(0, Rows).ToArray());
    }

    public void Dispose() => _entries.Dispose();

    private void Add(uint term, int row, ushort weight)
    {
        if (_count == _entries.Length)
        {
            using NativeChunk<ulong> full = _entries;
            _entries = new(16 * _count); // Pages cost nothing until they are written.
            full.GetSpan().CopyTo(Entries);
        }

        _entries.GetSpan()[_count++] = ((ulong)term << 32) | ((ulong)(uint)row << 16) | weight;
    }

    private static uint TermOf(ulong entry) => (uint)(entry >> 32);

    /// <summary>LSD radix sort. It is stable, so each term's entries stay in row order.</summary>
    private void SortByTerm()
    {
        var counts = new int[Radix];
        var spare = new NativeChunk<ulong>(_entries.Length);
        for (int shift = 32; shift < 64; shift += DigitBits)
        {
            Array.Clear(counts);
            foreach (ulong entry in Entries) counts[(int)(entry >> shift) & (Radix - 1)]++;
            if (Array.IndexOf(counts, _count) >= 0) continue; // All entries share this digit.
            for (int digit = 0, offset = 0; digit < Radix; digit++) (counts[digit], offset) = (offset, offset + counts[digit]);
            Span<ulong> sorted = spare.GetSpan();
            foreach (ulong entry in Entries) sorted[counts[(int)(entry >> shift) & (Radix - 1)]++] = entry;
            (_entries, spare) = (spare, _entries);
        }

        spare.Dispose();
    }
}
