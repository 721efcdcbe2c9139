using System.Runtime.CompilerServices;

namespace MiniMilvus.Index.Postings;

/// <summary>One list for each term: list i is <c>Values[Starts[i]..Starts[i + 1]]</c>.</summary>
internal readonly record struct TermLists(int[] Starts, uint[] Values)
{
    public ReadOnlySpan<uint> this[int index] => Values.AsSpan(Starts[index]..Starts[index + 1]);

    public static TermLists Allocate(int[] starts) => new(starts, GC.AllocateUninitializedArray<uint>(starts[^1]));

    /// <summary>Appends a list of another block to the list at an index, and adds an offset to its values.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Append(int index, TermLists other, int otherIndex, uint offset)
    {
        var values = other[otherIndex];
        var target = Values.AsSpan(Starts[index + 1], values.Length);
        for (var i = 0; i < values.Length; i++)
        {
            target[i] = values[i] + offset;
        }

        Starts[index + 1] += values.Length;
    }
}

/// <summary>The postings and positions of consecutive texts, in memory. Immutable.</summary>
internal sealed class TextBlock
{
    public const int EntriesMax = PostingBlockBuilder.PostingsMax;

    /// <summary>The weight of every posting: 1, as a bfloat16.</summary>
    public const ushort Weight = 0x3F80;

    private readonly uint[] _rowStarts;
    private readonly uint[] _terms;
    private readonly TermLists _postings;
    private readonly TermLists _positions;

    public TextBlock(int firstRow, uint[] rowStarts, uint[] terms, TermLists postings, TermLists positions)
    {
        (_rowStarts, _terms, _postings, _positions) = (rowStarts, terms, postings, positions);
        var weights = new ushort[terms.Length];
        Array.Fill(weights, Weight);
        Postings = new PostingBlock(firstRow, rowStarts.Length - 1, terms, postings.Starts, postings.Values, weights, sums: null);
        var dense = DensePositions.Of(positions, (int)rowStarts[^1]);
        Positions = new PositionBlock(firstRow, rowStarts, terms, positions.Starts, positions.Values, dense);
    }

    public PostingBlock Postings { get; }

    public PositionBlock Positions { get; }

    /// <summary>The size that <see cref="EntriesMax"/> limits.</summary>
    public int Entries => Math.Max((int)_rowStarts[^1], Math.Max(_postings.Values.Length, _positions.Values.Length));

    public long Bytes => Postings.Bytes + Positions.Bytes;

    /// <summary>Concatenates the lists of consecutive blocks, term by term.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static TextBlock Merge(TextBlock[] blocks)
    {
        var firstRow = blocks[0].Postings.FirstRow;
        var rowStarts = new List<uint> { 0 };
        foreach (var block in blocks)
        {
            var blockStart = rowStarts[^1];
            rowStarts.AddRange(block._rowStarts.Skip(1).Select(start => blockStart + start));
        }

        var terms = MergeTerms(blocks);
        var postings = Allocate(blocks.Sum(block => block._postings.Values.Length));
        var positions = Allocate(blocks.Sum(block => block._positions.Values.Length));
        var next = new int[blocks.Length];
        for (var index = 0; index < terms.Length; index++)
        {
            postings.Starts[index + 1] = postings.Starts[index];
            positions.Starts[index + 1] = positions.Starts[index];
            for (var i = 0; i < blocks.Length; i++)
            {
                if (blocks[i].TermAt(next[i]) == terms[index])
                {
                    var row = blocks[i].Postings.FirstRow - firstRow;
                    postings.Append(index, blocks[i]._postings, next[i], (uint)row << 16);
                    positions.Append(index, blocks[i]._positions, next[i], rowStarts[row]);
                    next[i]++;
                }
            }
        }

        return new TextBlock(firstRow, [.. rowStarts], terms, postings, positions);

        TermLists Allocate(int values) => new(new int[terms.Length + 1], GC.AllocateUninitializedArray<uint>(values));
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static uint[] MergeTerms(TextBlock[] blocks)
    {
        var terms = new List<uint>(blocks.Max(block => block._terms.Length));
        var next = new int[blocks.Length];
        while (true)
        {
            var term = uint.MaxValue;
            for (var i = 0; i < blocks.Length; i++)
            {
                term = Math.Min(term, blocks[i].TermAt(next[i]));
            }

            if (term == uint.MaxValue)
            {
                return [.. terms];
            }

            terms.Add(term);
            for (var i = 0; i < blocks.Length; i++)
            {
                next[i] += blocks[i].TermAt(next[i]) == term ? 1 : 0;
            }
        }
    }

    private uint TermAt(int index) => index < _terms.Length ? _terms[index] : uint.MaxValue;
}
