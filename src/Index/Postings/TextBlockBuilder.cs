using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Index.Postings;

/// <summary>Inverts consecutive texts into a <see cref="TextBlock"/>. Single-use and not thread-safe.</summary>
internal sealed class TextBlockBuilder(int firstRow, TextAnalyzer analyzer) : ITokenSink, IDisposable
{
    /// <summary>The block numbers its own tokens, so that the cost of sorting does not grow with the segment's dictionary.</summary>
    private readonly TokenNumbers _tokens = new();

    private readonly List<TokenCount> _counts = [];
    private readonly List<uint> _rowStarts = [0];
    private readonly List<int> _occurrenceEnds = [];

    // In native memory, because the shared array pool would keep tens of megabytes for each thread.
    private NativeChunk<Occurrence> _occurrences = new(1024);
    private int _occurrenceCount;
    private int _rowLength;

    // For each token of the latest analyzed texts, its number in this block, or -1 before its first use.
    private AnalyzedTexts? _analyzed;
    private int[] _numbers = [];

    public bool IsFull =>
        Rows == PostingBlock.RowsMax || Math.Max(_occurrenceCount, _rowStarts[^1]) >= TextBlock.EntriesMax || _tokens.IsFull;

    private int Rows => _occurrenceEnds.Count;

    /// <param name="texts">Null if the row was written before the field was added.</param>
    public void Add(StringColumn? texts, int row)
    {
        if (texts is not null && !texts.IsNull(row))
        {
            Analyze(texts.At(row));
        }

        EndRow();
    }

    /// <summary>Adds a row that is not null, without analyzing it again.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void AddAnalyzed(AnalyzedTexts texts, int row)
    {
        if (texts != _analyzed)
        {
            _analyzed = texts;
            _numbers = new int[texts.Tokens];
            Array.Fill(_numbers, -1);
        }

        foreach (var (token, position) in texts.OccurrencesAt(row))
        {
            if (_numbers[token] < 0)
            {
                _numbers[token] = NumberOf(texts.TokenAt(token));
            }

            AddOccurrence(_numbers[token], position);
        }

        EndRow();
    }

    /// <param name="dictionary">Numbers the terms of all blocks of the segment. New tokens are added to it.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public TextBlock Build(TokenNumbers dictionary)
    {
        var terms = new uint[_tokens.Count];
        var tokens = new int[terms.Length];
        for (var token = 0; token < terms.Length; token++)
        {
            terms[token] = dictionary.Add(_tokens.TokenAt(token));
            tokens[token] = token;
        }

        Array.Sort(terms, tokens);
        var postingStarts = new int[terms.Length + 1];
        var positionStarts = new int[terms.Length + 1];
        var cursors = new TokenCursor[terms.Length];
        for (var i = 0; i < terms.Length; i++)
        {
            var count = _counts[tokens[i]];
            postingStarts[i + 1] = postingStarts[i] + count.Rows;
            positionStarts[i + 1] = positionStarts[i] + count.Positions;
            cursors[tokens[i]] = new TokenCursor
            {
                LastRow = -1,
                Posting = postingStarts[i],
                Position = positionStarts[i],
                FirstPosition = positionStarts[i],
            };
        }

        var postings = TermLists.Allocate(postingStarts);
        var positions = TermLists.Allocate(positionStarts);
        Distribute(cursors, postings.Values, positions.Values);
        return new TextBlock(firstRow, [.. _rowStarts], terms, postings, positions);
    }

    public void Dispose() => _occurrences.Dispose();

    void ITokenSink.Add(string token, uint hash, int position) => AddOccurrence(NumberOf(token), position);

    private void Analyze(string text)
    {
        analyzer.ForIndexing.Feed(text, this);
        foreach (var (term, position) in analyzer.LiteralTerms(text))
        {
            AddOccurrence(NumberOf(term), position);
        }
    }

    private void EndRow()
    {
        _rowStarts.Add(_rowStarts[^1] + (uint)_rowLength);
        _occurrenceEnds.Add(_occurrenceCount);
        _rowLength = 0;
    }

    private int NumberOf(ReadOnlySpan<char> text)
    {
        var token = (int)_tokens.Add(text);
        if (token == _counts.Count)
        {
            _counts.Add(new TokenCount { LastRow = -1 });
        }

        return token;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void AddOccurrence(int token, int position)
    {
        ref var count = ref CollectionsMarshal.AsSpan(_counts)[token];
        count.Rows += count.LastRow != Rows ? 1 : 0;
        count.LastRow = Rows;
        count.Positions += position != TextToken.NoPosition ? 1 : 0;
        _rowLength = Math.Max(_rowLength, position + 1);

        if (_occurrenceCount == _occurrences.Length)
        {
            using var full = _occurrences;
            _occurrences = new(16 * _occurrenceCount); // Pages cost nothing until they are written.
            full.GetSpan().CopyTo(_occurrences.GetSpan());
        }

        _occurrences.GetSpan()[_occurrenceCount++] = new Occurrence(token, position);
    }

    /// <summary>The second pass of a counting sort by term.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Distribute(TokenCursor[] cursors, uint[] postings, uint[] positions)
    {
        var occurrences = _occurrences.GetSpan();
        for (int row = 0, next = 0; row < Rows; next = _occurrenceEnds[row++])
        {
            var rowStart = _rowStarts[row];
            foreach (var (token, offset) in occurrences[next.._occurrenceEnds[row]])
            {
                ref var cursor = ref cursors[token];
                if (cursor.LastRow != row)
                {
                    cursor.LastRow = row;
                    postings[cursor.Posting++] = ((uint)row << 16) | TextBlock.Weight;
                }

                if (offset == TextToken.NoPosition)
                {
                    continue;
                }

                // An insertion sort, because overlapping tokens may arrive slightly out of order.
                var position = rowStart + (uint)offset;
                var at = cursor.Position++;
                for (; at > cursor.FirstPosition && positions[at - 1] > position; at--)
                {
                    positions[at] = positions[at - 1];
                }

                positions[at] = position;
            }
        }
    }

    private readonly record struct Occurrence(int Token, int Position);

    private record struct TokenCount(int LastRow, int Rows, int Positions);

    private record struct TokenCursor(int LastRow, int Posting, int Position, int FirstPosition);
}
