using MiniMilvus.Index.Bitmaps;

namespace MiniMilvus.Index.Postings;

/// <summary>
/// An immutable inverted index of up to <see cref="RowsMax"/> consecutive rows. Each term has a posting list in row order. Weights are
/// rounded up to 16 bits, so their sum is an upper bound of the exact score.
/// <code>
/// row 0: "red fox"  →  fox: (row 0, weight 1)
/// row 1: "red red"     red: (row 0, weight 1) (row 1, weight 2)
/// </code>
/// </summary>
public sealed class PostingBlock
{
    public const int RowsMax = 1 << 16;

    private readonly uint[] _terms;
    private readonly int[] _starts;
    private readonly uint[] _postings;
    private readonly ushort[] _maxWeights;

    internal PostingBlock(int firstRow, int rows, uint[] terms, int[] starts, uint[] postings, ushort[] highest, float[]? sums)
    {
        (FirstRow, Rows, Sums) = (firstRow, rows, sums);
        (_terms, _starts, _postings, _maxWeights) = (terms, starts, postings, highest);
        foreach (float sum in sums ?? []) Total += sum;
    }

    /// <summary>The block's offset in the segment.</summary>
    public int FirstRow { get; }

    public int Rows { get; }

    public int End => FirstRow + Rows;

    /// <summary>The sum of each row's weights (for BM25, the document length); null if not needed.</summary>
    public float[]? Sums { get; }

    /// <summary>The total of <see cref="Sums"/>.</summary>
    public double Total { get; }

    /// <summary>The number of postings.</summary>
    public int Count => _postings.Length;

    public long Bytes => (10L * _terms.Length) + (4L * _postings.Length) + (4L * (Sums?.Length ?? 0)) + 200;

    /// <summary>A term's postings and their highest weight. Decode them with <see cref="RowOf"/> and <see cref="WeightOf"/>.</summary>
    public ReadOnlyMemory<uint> Find(uint term, out float highest)
    {
        int termIndex = Array.BinarySearch(_terms, term);
        if (termIndex < 0)
        {
            highest = 0;
            return default;
        }

        highest = Widen(_maxWeights[termIndex]);
        return _postings.AsMemory(_starts[termIndex].._starts[termIndex + 1]);
    }

    /// <summary>Extracts a posting's row number, relative to the start of the block.</summary>
    public static int RowOf(uint posting) => (int)(posting >> 16);

    /// <summary>Extracts a posting's weight, which exceeds the original weight by at most 1/128 of its value.</summary>
    public static float WeightOf(uint posting) => BitConverter.UInt32BitsToSingle(posting << 16);

    internal ReadOnlySpan<uint> Terms => _terms;

    /// <summary>The postings of the term at an index of <see cref="Terms"/>.</summary>
    internal ReadOnlySpan<uint> PostingsAt(int index) => _postings.AsSpan(_starts[index].._starts[index + 1]);

    /// <summary>Converts a bfloat16 to a float.</summary>
    internal static float Widen(ushort weight) => BitConverter.UInt32BitsToSingle((uint)weight << 16);

    /// <summary>Rounds up to bfloat16, which may overflow to infinity.</summary>
    internal static ushort RoundUp(float weight)
    {
        uint bits = BitConverter.SingleToUInt32Bits(weight);
        return (ushort)((bits >> 16) + ((bits & 0xFFFF) == 0 ? 0u : 1u));
    }

    /// <summary>
    /// Sets the bit of each row that matches at least <paramref name="minimum"/> query tokens. Each term found in the row counts as Count
    /// tokens, because a query may repeat a term.
    /// </summary>
    public void Match(ReadOnlySpan<(uint Term, int Count)> terms, int minimum, BitSet into)
    {
        int[]? counts = null;
        foreach ((uint term, int count) in terms)
        {
            foreach (uint posting in Find(term, out _).Span)
            {
                int row = RowOf(posting);
                if (count >= minimum || ((counts ??= new int[Rows])[row] += count) >= minimum) into.Set(FirstRow + row);
            }
        }
    }
}
