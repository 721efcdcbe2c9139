using System.Runtime.CompilerServices;

namespace MiniMilvus.Index.Postings;

/// <summary>
/// The positions of a block's most frequent terms once more, as bitmaps, which <see cref="PhraseBitmap"/> would otherwise build for every
/// search. A bitmap is at most twice as large as its list.
/// </summary>
/// <param name="Starts">Identifies each term by the start of its list.</param>
/// <param name="Words">The bitmaps, all of the same size.</param>
internal readonly record struct DensePositions(ReadOnlyMemory<int> Starts, ReadOnlyMemory<ulong> Words)
{
    private const int PositionsMin = 256;

    public int WordsPerBitmap => Starts.IsEmpty ? 0 : Words.Length / Starts.Length;

    public static int WordsFor(int length) => (length >> 6) + 1;

    /// <param name="length">The end of the block's last row.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static DensePositions Of(TermLists lists, int length)
    {
        var size = WordsFor(length);
        int[] dense = [.. Enumerable.Range(0, lists.Starts.Length - 1).Where(i => lists[i].Length >= Math.Max(PositionsMin, size))];
        var words = new ulong[size * dense.Length];
        for (var i = 0; i < dense.Length; i++)
        {
            var bitmap = words.AsSpan(i * size, size);
            foreach (var position in lists[dense[i]])
            {
                bitmap[(int)(position >> 6)] |= 1UL << (int)position;
            }
        }

        return new DensePositions(Array.ConvertAll(dense, index => lists.Starts[index]), words);
    }
}
