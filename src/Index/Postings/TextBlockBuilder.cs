using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Index.Postings;

/// <summary>Analyzes consecutive texts and inverts them into a <see cref="TextBlock"/>. Single-use and not thread-safe.</summary>
internal sealed class TextBlockBuilder(int firstRow, TextAnalyzer analyzer) : IDisposable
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

    public bool IsFull =>
        Rows == PostingBlock.RowsMax || Math.Max(_occurrenceCount, _rowStarts[^1]) >= TextBlock.EntriesMax || _tokens.IsFull;

    private int Rows => _occurrenceEnds.Count;

    /// <param name="texts">Null if the row was written before the field was added.</param>
    public void Add(StringColumn? texts, int row)
    {
        _rowLength = 0;
        if (texts is not null && !texts.IsNull(row))
        {
            AddTokens(texts.At(row));
        }

        _rowStarts.Add(_rowStarts[^1] + (uint)_rowLength);
        _occurrenceEnds.Add(_occurrenceCount);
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

    private void AddTokens(string text)
    {
        foreach (var token in analyzer.ForIndexing.Analyze(text))
        {
            AddToken(token.Text, token.Position);
        }

        if (analyzer.Phrases is { } rules && rules.CharacterTerms(text).Any())
        {
            foreach (var (term, position) in PhraseRules.TermsOf(rules.Literal(text)))
            {
                AddToken(term, position);
            }
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void AddToken(ReadOnlySpan<char> text, int position)
    {
        var token = (int)_tokens.Add(text);
        if (token == _counts.Count)
        {
            _counts.Add(new TokenCount { LastRow = -1 });
        }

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
