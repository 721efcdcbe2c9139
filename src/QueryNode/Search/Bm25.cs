using System.Collections.Immutable;
using System.Numerics;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Postings;

namespace MiniMilvus.QueryNode.Search;

/// <summary>
/// Okapi BM25 scoring over term frequencies. Rare terms weigh more (IDF), and term frequency is normalized by document length. Document
/// frequencies and the average length are computed over all live rows, regardless of the filter. Statistics may be collected concurrently;
/// once they are complete, scoring is thread-safe.
/// </summary>
internal sealed class Bm25
{
    private readonly Bm25Weights _weights;
    private readonly uint[] _tokens; // The distinct terms of all queries, ascending.
    private readonly int[] _documentFrequency; // Parallel to _tokens.
    private readonly Lock _statisticsGate = new();
    private double[]? _idf; // Parallel to _tokens.
    private int _documents;
    private double _totalLength;

    public Bm25(Bm25Weights weights, ImmutableArray<ReadOnlyMemory<byte>> queries)
    {
        var tokens = new HashSet<uint>();
        foreach (var query in queries)
        {
            foreach (var element in SparseVector.Elements(query.Span))
            {
                tokens.Add(element.Index);
            }
        }

        (_weights, _tokens, _documentFrequency) = (weights, [.. tokens], new int[tokens.Count]);
        Array.Sort(_tokens);
    }

    /// <summary>Starts collecting statistics for a subset of the documents. The result is not thread-safe.</summary>
    public Part Begin() => new(_tokens);

    /// <summary>Merges the statistics of a part. All parts must be added before the first <see cref="Score"/>.</summary>
    public void Add(Part part)
    {
        lock (_statisticsGate)
        {
            _documents += part.Documents;
            _totalLength += part.Length;
            for (var i = 0; i < _tokens.Length; i++)
            {
                _documentFrequency[i] += part.DocumentFrequency[i];
            }
        }
    }

    /// <summary>Returns the BM25 score, which is 0 if the document contains no query term.</summary>
    public float Score(ReadOnlySpan<byte> query, ReadOnlySpan<byte> text)
    {
        var elements = SparseVector.Elements(text);
        var (k1, b) = _weights;
        double sum = 0, length = -1;
        foreach (var term in SparseVector.Elements(query))
        {
            var count = (double)SparseVector.ValueAt(elements, term.Index);
            if (count > 0)
            {
                length = length < 0 ? LengthOf(elements) : length;
                sum += term.Value * IdfOf(term.Index) * count * (k1 + 1)
                    / (count + (k1 * (1 - b + (b * length * _documents / _totalLength))));
            }
        }

        return (float)sum;
    }

    /// <summary>Converts a query into the term weights and saturation parameters used by an inverted index.</summary>
    public (QueryTerm[] Terms, Saturation Saturation) Prepare(ReadOnlySpan<byte> query)
    {
        var (k1, b) = _weights;
        var elements = SparseVector.Elements(query);
        var terms = new QueryTerm[elements.Length];
        for (var i = 0; i < terms.Length; i++)
        {
            terms[i] = new QueryTerm(elements[i].Index, (float)(elements[i].Value * IdfOf(elements[i].Index) * (k1 + 1)));
        }

        return (terms, new Saturation((float)(k1 * (1 - b)), _totalLength > 0 ? (float)(k1 * b * _documents / _totalLength) : 0));
    }

    private double IdfOf(uint token)
    {
        var idf = Volatile.Read(ref _idf);
        if (idf is null)
        {
            Volatile.Write(ref _idf, idf = Array.ConvertAll(_documentFrequency, Idf));
        }

        return idf[Array.BinarySearch(_tokens, token)];
    }

    private double Idf(int documentFrequency) => Math.Log(1 + ((_documents - documentFrequency + 0.5) / (documentFrequency + 0.5)));

    private static double LengthOf(ReadOnlySpan<SparseElement> elements)
    {
        var length = 0.0;
        foreach (var element in elements)
        {
            length += element.Value;
        }

        return length;
    }

    /// <summary>Corpus statistics for a subset of the documents.</summary>
    internal sealed class Part(uint[] tokens)
    {
        public int Documents { get; private set; }

        public double Length { get; private set; }

        /// <summary>The document frequency of each query term.</summary>
        public int[] DocumentFrequency { get; } = new int[tokens.Length];

        public void Count(ReadOnlySpan<byte> text)
        {
            var elements = SparseVector.Elements(text);
            Documents++;
            Length += LengthOf(elements);
            if (elements.Length < tokens.Length)
            {
                foreach (var element in elements)
                {
                    if (element.Value > 0 && Array.BinarySearch(tokens, element.Index) is >= 0 and var position)
                    {
                        DocumentFrequency[position]++;
                    }
                }

                return;
            }

            for (var i = 0; i < tokens.Length; i++)
            {
                DocumentFrequency[i] += SparseVector.ValueAt(elements, tokens[i]) > 0 ? 1 : 0;
            }
        }

        /// <summary>Counts the live documents of an indexed block.</summary>
        /// <returns>The approximate cost, in postings.</returns>
        public int Count(PackedPostings block, VisibleRows live)
        {
            var rows = Math.Min(block.End, live.Rows) - block.FirstRow;
            var documents = live.Allowed?.Count(block.FirstRow, rows) ?? rows;
            Documents += documents;
            Length += block.TotalLength;
            if (documents == block.Rows)
            {
                for (var i = 0; i < tokens.Length; i++)
                {
                    DocumentFrequency[i] += block.CountRows(tokens[i]);
                }

                return tokens.Length;
            }

            Span<ulong> liveMasks = stackalloc ulong[block.Ranges];
            var lengths = block.Lengths;
            for (var range = 0; range < liveMasks.Length; range++)
            {
                var first = range * PackedPostings.RangeRows;
                liveMasks[range] = LiveMaskAt(live, block.FirstRow + first);
                for (var excluded = ~liveMasks[range]; excluded != 0; excluded &= excluded - 1)
                {
                    Length -= lengths[first + BitOperations.TrailingZeroCount(excluded)];
                }
            }

            for (var i = 0; i < tokens.Length; i++)
            {
                DocumentFrequency[i] += block.CountRows(tokens[i], liveMasks);
            }

            return (tokens.Length + 1) * liveMasks.Length;
        }

        /// <summary>Bit i is set if row first + i is live.</summary>
        private static ulong LiveMaskAt(VisibleRows live, int first)
        {
            if (first >= live.Rows)
            {
                return 0;
            }

            var word = ulong.MaxValue >> Math.Max(0, 64 - (live.Rows - first));
            if (live.Allowed is not { } allowed)
            {
                return word;
            }

            var next = (first >> 6) + 1 < allowed.Words.Length ? allowed.Words[(first >> 6) + 1] : 0;
            return word & (ulong)(new UInt128(next, allowed.Words[first >> 6]) >> (first & 63));
        }
    }
}
