using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Bitmaps;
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
    private readonly long[] _documentFrequency; // Parallel to _tokens.
    private readonly Lock _statisticsGate = new();
    private readonly ImmutableArray<ReadOnlyMemory<byte>> _queries;
    private readonly Query?[] _prepared;
    private long _documents;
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

        (_weights, _tokens, _documentFrequency) = (weights, [.. tokens], new long[tokens.Count]);
        (_queries, _prepared) = (queries, new Query?[queries.Length]);
        Array.Sort(_tokens);
    }

    public IReadOnlyList<uint> Terms => _tokens;

    /// <summary>Setting them replaces the parts that were added, and must precede the first <see cref="QueryAt"/>.</summary>
    public CorpusStatistics Statistics
    {
        get => new(_documents, _totalLength, [.. _documentFrequency]) { Weights = _weights };
        set
        {
            if (value.DocumentFrequencies.Length != _tokens.Length)
            {
                throw MiniMilvusException.Invalid("search iterator: expected the query text of its first page, found another");
            }

            (_documents, _totalLength) = (value.Documents, value.Length);
            value.DocumentFrequencies.CopyTo(_documentFrequency);
        }
    }

    /// <summary>Starts collecting statistics for a subset of the documents. The result is not thread-safe.</summary>
    public Part Begin() => new(_tokens);

    /// <summary>Merges the statistics of a part. All parts must be added before the first <see cref="QueryAt"/>.</summary>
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

    public Query QueryAt(int number) => _prepared[number] ??= new Query(this, SparseVector.Elements(_queries[number].Span));

    private double Idf(long documentFrequency) => Math.Log(1 + ((_documents - documentFrequency + 0.5) / (documentFrequency + 0.5)));

    private static double LengthOf(ReadOnlySpan<SparseElement> elements)
    {
        var length = 0.0;
        foreach (var element in elements)
        {
            length += element.Value;
        }

        return length;
    }

    /// <summary>One query, weighted by the corpus statistics.</summary>
    internal sealed class Query
    {
        private readonly Bm25 _corpus;
        private readonly double[] _termWeights;

        public Query(Bm25 corpus, ReadOnlySpan<SparseElement> terms)
        {
            var (k1, b) = corpus._weights;
            (_corpus, _termWeights, Terms) = (corpus, new double[terms.Length], new QueryTerm[terms.Length]);
            for (var i = 0; i < terms.Length; i++)
            {
                var position = Array.BinarySearch(corpus._tokens, terms[i].Index);
                _termWeights[i] = terms[i].Value * corpus.Idf(corpus._documentFrequency[position]);
                Terms[i] = new QueryTerm(terms[i].Index, (float)(_termWeights[i] * (k1 + 1)));
            }

            var perLength = corpus._totalLength > 0 ? k1 * b * corpus._documents / corpus._totalLength : 0;
            Saturation = new Saturation((float)(k1 * (1 - b)), (float)perLength);
        }

        public QueryTerm[] Terms { get; }

        public Saturation Saturation { get; }

        /// <summary>Returns the BM25 score, which is 0 if the document contains no query term.</summary>
        public float Score(ReadOnlySpan<byte> text)
        {
            var elements = SparseVector.Elements(text);
            double sum = 0, length = -1;
            for (var i = 0; i < Terms.Length; i++)
            {
                if (SparseVector.ValueAt(elements, Terms[i].Term) is > 0 and var frequency)
                {
                    length = length < 0 ? LengthOf(elements) : length;
                    sum += ScoreTerm(i, frequency, length);
                }
            }

            return (float)sum;
        }

        /// <summary>The same score, from the frequency of each query term.</summary>
        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public float ScoreFrequencies(byte[] frequencies, double length)
        {
            var sum = 0.0;
            for (var i = 0; i < frequencies.Length; i++)
            {
                sum += frequencies[i] > 0 ? ScoreTerm(i, frequencies[i], length) : 0;
            }

            return (float)sum;
        }

        public double ScoreTerm(int term, double frequency, double length)
        {
            var (k1, b) = _corpus._weights;
            return _termWeights[term] * frequency * (k1 + 1)
                / (frequency + (k1 * (1 - b + (b * length * _corpus._documents / _corpus._totalLength))));
        }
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
            if (documents == block.Rows)
            {
                Length += block.TotalLength;
                for (var i = 0; i < tokens.Length; i++)
                {
                    DocumentFrequency[i] += block.CountRows(tokens[i]);
                }

                return tokens.Length;
            }

            Span<ulong> liveMasks = stackalloc ulong[block.Ranges];
            for (var range = 0; range < liveMasks.Length; range++)
            {
                liveMasks[range] = LiveMaskAt(live, block.FirstRow + (range * PackedPostings.RangeRows));
            }

            var counts = block.CountsAmong(liveMasks);
            Length += counts.TotalLength;
            for (var i = 0; i < tokens.Length; i++)
            {
                DocumentFrequency[i] += counts.CountRows(tokens[i]);
            }

            return (tokens.Length + 1) * liveMasks.Length;
        }

        /// <summary>Counts the live documents of a cold segment, and returns <see cref="Documents"/>.</summary>
        public int Count(ColdPostings postings, BitSet? live, CancellationToken ct)
        {
            (Documents, Length) = (Documents + postings.Documents, Length + postings.TotalLength);
            var lengths = live is null ? [] : postings.ReadLengths();
            for (var row = 0; row < lengths.Length; row++)
            {
                if (!live!.Get(row) && lengths[row] >= 0)
                {
                    (Documents, Length) = (Documents - 1, Length - lengths[row]);
                }
            }

            for (var i = 0; i < tokens.Length; i++)
            {
                ct.ThrowIfCancellationRequested();
                foreach (var (row, _) in postings.Find(new ColdTerm(tokens[i])))
                {
                    DocumentFrequency[i] += live?.Get(row) != false ? 1 : 0;
                }
            }

            return Documents;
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
