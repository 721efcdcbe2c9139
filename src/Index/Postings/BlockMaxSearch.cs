using System.Buffers;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using static MiniMilvus.Index.Postings.PackedPostings;

namespace MiniMilvus.Index.Postings;

/// <summary>
/// Finds the rows of a block that may reach the score threshold, with block-max pruning (Ding and Suel 2011). Estimates never fall below
/// the exact score, so no hit is missed. The caller scores the candidates exactly, and raises the threshold.
/// </summary>
/// <remarks>
/// The search keeps an estimate for each row and an upper bound for each range of 64 rows.
/// <list type="number">
/// <item>Each bound starts as the most that the dense (frequent) terms can score in its range. Their postings are not read yet.</item>
/// <item>The other terms are stored in chunks of postings. They are added to the estimates, highest possible score first. A chunk or
/// range is skipped if none of its rows could reach the threshold, even with all remaining terms.</item>
/// <item>Ranges are visited from the highest bound down, until the bounds fall below the threshold. A visit adds the dense terms to the
/// range's estimates and offers its best rows to the caller. Offering the best rows first raises the threshold quickly, so few rows are
/// scored exactly. If the bounds prune little, as with uniformly distributed weights, one sequential sweep adds the dense terms to the
/// remaining ranges.</item>
/// </list>
/// The loops bypass tiered compilation, whose unoptimized and instrumented code would slow the first thousands of queries.
/// </remarks>
public readonly ref struct BlockMaxSearch
{
    /// <summary>Each pass visits the ranges whose bound is at least 95% of the highest, which is cheaper than sorting them.</summary>
    private const float PassCutoffRatio = 0.95f;

    /// <summary>Within a pass, the threshold is read again after this many candidates.</summary>
    private const int OffersPerRefresh = 32;

    /// <summary>After this many range visits, assume that the bounds prune too little, and run a sequential sweep.</summary>
    private const int VisitsBeforeSweep = 96;

    /// <summary>If at most this many rows of a range can reach the threshold, the dense terms are added to those rows alone.</summary>
    private const int FewRows = 4;

    /// <summary>Before a long list is read without a threshold, a few of the best rows so far are offered to establish one.</summary>
    private const int LongListPostings = 256, EarlyOffersMax = 128;

    /// <summary>The estimates of this many ranges fit in the L1 cache.</summary>
    private const int SweepRanges = 64;

    /// <summary>Processing this many rows with SIMD costs about as much as decoding one posting.</summary>
    private const int RowsPerCostUnit = 32;

    /// <summary>If the score multipliers (factors) of the query terms sum to more than this, an estimate could overflow.</summary>
    private const float FactorSumMax = 1e35f;

    private readonly PackedPostings _block;
    private readonly ReadOnlySpan<byte> _bytes;
    private readonly ReadOnlySpan<float> _lengths;
    private readonly ICandidates _candidates;
    private readonly float _roundingMargin;
    private readonly Span<float> _estimates;
    private readonly Span<float> _bounds;
    private readonly Span<float> _denseBounds; // The part of each bound that is not in the estimates yet.

    private BlockMaxSearch(PackedPostings block, ICandidates candidates, int terms, Span<float> scratch)
    {
        (_block, _candidates) = (block, candidates);
        _bytes = block.Bytes.Span;
        _lengths = block.Lengths;
        // The exact score sums the terms in a different order, so allow for a different rounding error.
        _roundingMargin = 1 + ((terms + 16) * 2.4e-7f);
        scratch[_lengths.Length..].Clear();
        _estimates = scratch[.._lengths.Length];
        _bounds = scratch.Slice(_lengths.Length, block.Ranges);
        _denseBounds = scratch[(_lengths.Length + block.Ranges)..];
    }

    /// <summary>
    /// Passes to the candidate collector every row whose score may be positive and may reach the threshold,
    /// <see cref="ICandidates.Least"/>. No row is passed twice.
    /// </summary>
    /// <returns>
    /// The estimated cost of the search, where decoding one posting costs 1. If the cost would exceed <paramref name="costMax"/>, or scores
    /// could overflow, the method returns null without searching, and the caller must scan the rows.
    /// </returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static long? Run(
        PackedPostings block, ReadOnlySpan<QueryTerm> query, Saturation? saturation, ICandidates candidates, long costMax)
    {
        // Dense terms fill the array from the front, the others from the back.
        var terms = new Term[query.Length];
        int dense = 0, chunked = terms.Length;
        long cost = block.Rows / RowsPerCostUnit;
        float factorSum = 0, chunkedBound = 0;
        foreach (QueryTerm term in query)
        {
            if (term.Factor <= 0 || block.Find(term.Term) is not (>= 0 and var offset)) continue;
            PostingList list = block.ListAt(offset);
            var scorer = new TermScorer(term.Factor, list.Scale, saturation);
            terms[list.IsDense ? dense++ : --chunked] = new Term(offset, scorer, list.IsDense ? 0 : BoundOf(list, scorer));
            cost += list.IsDense ? block.Rows / RowsPerCostUnit : list.Count;
            chunkedBound += list.IsDense ? 0 : terms[chunked].Bound;
            factorSum += scorer.Factor;
        }

        if (factorSum == 0) return 0;
        if (cost > costMax || factorSum > FactorSumMax) return null;

        int floats = block.Lengths.Length + block.Ranges + PostingList.PaddedRanges(block.Ranges);
        float[] scratch = ArrayPool<float>.Shared.Rent(floats);
        var search = new BlockMaxSearch(block, candidates, query.Length, scratch.AsSpan(0, floats));
        search.BoundDenseTerms(terms.AsSpan(0, dense));
        if (Max(search._bounds) + chunkedBound >= search.ReadThreshold())
        {
            search._estimates.Clear();
            search.AddChunkedTerms(terms.AsSpan(chunked));
            search.VisitRanges(terms.AsSpan(0, dense));
        }

        ArrayPool<float>.Shared.Return(scratch);
        return cost;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static float BoundOf(PostingList list, TermScorer scorer)
    {
        float bound = 0;
        foreach (PostingChunk chunk in list.Chunks) bound = float.MaxNative(bound, scorer.BoundOf(chunk));
        return bound;
    }

    /// <summary>
    /// Returns the current score threshold, lowered by the rounding margin. It is always positive, so that rows with no query term, whose
    /// estimate is zero, are never offered.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private float ReadThreshold() => float.MaxNumber(_candidates.Least / _roundingMargin, float.Epsilon);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void BoundDenseTerms(ReadOnlySpan<Term> terms)
    {
        foreach (Term term in terms)
        {
            PostingList list = _block.ListAt(term.Offset);
            term.Scorer.Add(list.RangeCodes, list.RangeLengths, _denseBounds);
        }

        _denseBounds[.._bounds.Length].CopyTo(_bounds);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void AddChunkedTerms(Span<Term> terms)
    {
        terms.Sort(static (a, b) => a.Bound.CompareTo(b.Bound));
        float[] remaining = new float[terms.Length];
        for (int i = 1; i < terms.Length; i++) remaining[i] = remaining[i - 1] + terms[i - 1].Bound;
        (float threshold, int offers) = (ReadThreshold(), 0);
        for (int i = terms.Length - 1; i >= 0; i--)
        {
            PostingList list = _block.ListAt(terms[i].Offset);
            while (threshold == float.Epsilon && list.Count >= LongListPostings && offers++ < EarlyOffersMax && TryOfferEarly())
                threshold = ReadThreshold();
            AddChunks(list, terms[i].Scorer, threshold - remaining[i]);
        }
    }

    private bool TryOfferEarly()
    {
        int range = IndexOfAtLeast(_bounds, 0, Max(_bounds));
        if (range < 0 || Max(EstimatesOf(range)) is not (> 0 and var best)) return false;
        Offer(IndexOfAtLeast(_estimates, range * RangeRows, best));
        _bounds[range] = Max(EstimatesOf(range)) + _denseBounds[range];
        return true;
    }

    /// <param name="needed">The estimate that a row needs after this term to still reach the threshold.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void AddChunks(PostingList list, TermScorer scorer, float needed)
    {
        ReadOnlySpan<PostingChunk> chunks = list.Chunks;
        ReadOnlySpan<byte> packed = list.Packed;
        Span<uint> postings = stackalloc uint[PostingList.ChunkPostings];
        for (int i = 0; i < chunks.Length; i++)
        {
            PostingChunk chunk = chunks[i];
            int count = Math.Min(PostingList.ChunkPostings, list.Count - (i * PostingList.ChunkPostings));
            int endRange = i + 1 < chunks.Length ? RangesOf(chunks[i + 1].FirstRow) : _bounds.Length;
            float neededBefore = needed - scorer.BoundOf(chunk);
            if (neededBefore <= 0 || IndexOfAtLeast(_bounds[..endRange], chunk.FirstRow / RangeRows, neededBefore) >= 0)
            {
                chunk.Decode(packed, postings[..count]);
                AddPostings(postings[..(neededBefore <= 0 ? count : KeepPromising(postings[..count], neededBefore))], scorer);
            }

            packed = packed[chunk.PackedBytes(count)..];
        }
    }

    /// <summary>Moves the postings whose range reaches the minimum to the front, and returns their number.</summary>
    [MethodImpl(MethodImplOptions.NoInlining | MethodImplOptions.AggressiveOptimization)]
    private int KeepPromising(Span<uint> postings, float minimum)
    {
        ReadOnlySpan<float> bounds = _bounds;
        int kept = 0;
        foreach (uint posting in postings)
        {
            if (bounds[(int)((uint)PostingBlock.RowOf(posting) / RangeRows)] >= minimum) postings[kept++] = posting;
        }

        return kept;
    }

    [MethodImpl(MethodImplOptions.NoInlining | MethodImplOptions.AggressiveOptimization)] // Inlining would cause register spills.
    private void AddPostings(ReadOnlySpan<uint> postings, TermScorer scorer)
    {
        Span<float> estimates = _estimates, bounds = _bounds, denseBounds = _denseBounds;
        ReadOnlySpan<float> lengths = _lengths;
        Span<float> scores = stackalloc float[PostingList.ChunkPostings];

        // Fetching the lengths in a loop of its own overlaps their cache misses.
        for (int i = 0; scorer.IsSaturated && i < postings.Length; i++) scores[i] = lengths[PostingBlock.RowOf(postings[i])];
        scorer.Score(postings, scores);
        for (int i = 0; i < postings.Length; i++)
        {
            int row = PostingBlock.RowOf(postings[i]), range = (int)((uint)row / RangeRows);
            bounds[range] = float.MaxNative(bounds[range], (estimates[row] += scores[i]) + denseBounds[range]);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void VisitRanges(ReadOnlySpan<Term> denseTerms)
    {
        int visits = 0;
        for (float highest = Max(_bounds), threshold = ReadThreshold(); highest >= threshold; highest = Max(_bounds))
        {
            float cutoff = Math.Max(threshold, highest * PassCutoffRatio);
            int offers = 0;
            for (int range = IndexOfAtLeast(_bounds, 0, cutoff); range >= 0; range = IndexOfAtLeast(_bounds, range + 1, cutoff))
            {
                if (_denseBounds[range] > 0 && !TryAddToFewRows(range, denseTerms, threshold))
                {
                    AddDenseTerms(range, range + 1, denseTerms);
                    if (++visits == VisitsBeforeSweep) Sweep(denseTerms, threshold);
                }

                if (_bounds[range] >= cutoff) offers += OfferRows(range, cutoff);
                if (offers >= OffersPerRefresh) (cutoff, offers) = (Math.Max(cutoff, ReadThreshold()), 0);
            }

            threshold = ReadThreshold();
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private bool TryAddToFewRows(int range, ReadOnlySpan<Term> denseTerms, float threshold)
    {
        ulong rows = threshold > _denseBounds[range] ? RowsAtLeast(range, threshold - _denseBounds[range]) : ulong.MaxValue;
        if (BitOperations.PopCount(rows) > FewRows) return false;
        for (_bounds[range] = _denseBounds[range] = 0; rows != 0; rows &= rows - 1)
        {
            int row = (range * RangeRows) + BitOperations.TrailingZeroCount(rows);
            (float estimate, float length) = (_estimates[row], _lengths[row]);
            foreach (ref readonly Term term in denseTerms)
                estimate += term.Scorer.Score(_bytes[term.Offset + PostingList.HeaderBytes + row], length);
            _bounds[range] = float.MaxNative(_bounds[range], _estimates[row] = estimate);
        }

        return true;
    }

    /// <summary>
    /// Adds the dense terms to all ranges that may still contain a hit. Processing adjacent ranges together is much cheaper than visiting
    /// them one by one.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Sweep(ReadOnlySpan<Term> denseTerms, float threshold)
    {
        for (int first = 0; first < _bounds.Length;)
        {
            int end = first, endMax = Math.Min(first + SweepRanges, _bounds.Length);
            while (end < endMax && _denseBounds[end] > 0 && _bounds[end] >= threshold) end++;
            if (end > first) AddDenseTerms(first, end, denseTerms);
            first = Math.Max(end, first + 1);
        }
    }

    /// <summary>Adds the dense terms to the estimates of the given ranges, and lowers each range's bound to its highest estimate.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void AddDenseTerms(int firstRange, int endRange, ReadOnlySpan<Term> denseTerms)
    {
        int first = firstRange * RangeRows;
        Span<float> estimates = _estimates[first..(endRange * RangeRows)];
        foreach (ref readonly Term term in denseTerms)
            term.Scorer.Add(_bytes[(term.Offset + PostingList.HeaderBytes + first)..], _lengths[first..], estimates);
        for (int range = firstRange; range < endRange; range++)
            (_bounds[range], _denseBounds[range]) = (Max(EstimatesOf(range)), 0);
    }

    /// <summary>Offers the rows of a range that reach the cutoff, and lowers its bound to the best remaining row.</summary>
    /// <returns>The number of rows offered.</returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private int OfferRows(int range, float cutoff)
    {
        ulong rows = RowsAtLeast(range, cutoff);
        for (ulong rest = rows; rest != 0; rest &= rest - 1) Offer((range * RangeRows) + BitOperations.TrailingZeroCount(rest));
        _bounds[range] = Max(EstimatesOf(range));
        return BitOperations.PopCount(rows);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Offer(int row)
    {
        _estimates[row] = float.NegativeInfinity; // No later term can make it a candidate again.
        _candidates.Offer(_block.FirstRow + row);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Span<float> EstimatesOf(int range) => _estimates.Slice(range * RangeRows, RangeRows);

    /// <summary>A bitmap of the range's rows whose estimate reaches the minimum.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private ulong RowsAtLeast(int range, float minimum)
    {
        (ulong rows, Vector128<float> minimums) = (0, Vector128.Create(minimum));
        foreach (Vector128<float> four in MemoryMarshal.Cast<float, Vector128<float>>(EstimatesOf(range)))
            rows = (rows >> 4) | ((ulong)Vector128.GreaterThanOrEqual(four, minimums).ExtractMostSignificantBits() << (RangeRows - 4));
        return rows;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static float Max(ReadOnlySpan<float> values)
    {
        // Non-negative floats sort like their bit patterns, and the integer maximum has a quarter of the latency.
        ReadOnlySpan<Vector<int>> vectors = MemoryMarshal.Cast<float, Vector<int>>(values);
        Vector<int> lanes = Vector<int>.Zero;
        foreach (Vector<int> vector in vectors) lanes = Vector.Max(lanes, vector);
        Vector128<int> four = Vector128<int>.Zero;
        foreach (Vector128<int> part in MemoryMarshal.Cast<Vector<int>, Vector128<int>>([lanes])) four = Vector128.Max(four, part);
        four = Vector128.Max(four, Vector128.Shuffle(four, Vector128.Create(2, 3, 0, 1)));
        float max = float.MaxNative(four.AsSingle()[0], four.AsSingle()[1]);
        foreach (float value in values[(vectors.Length * Vector<float>.Count)..]) max = float.MaxNative(max, value);
        return max;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static int IndexOfAtLeast(ReadOnlySpan<float> values, int start, float minimum)
    {
        var minimums = new Vector<float>(minimum);
        foreach (Vector<float> vector in MemoryMarshal.Cast<float, Vector<float>>(values[start..]))
        {
            if (Vector.GreaterThanOrEqualAny(vector, minimums)) break;
            start += Vector<float>.Count;
        }

        for (; start < values.Length; start++)
        {
            if (values[start] >= minimum) return start;
        }

        return -1;
    }

    /// <param name="Offset">The position of the term's list in the block.</param>
    /// <param name="Bound">The most that the term adds to a score. Not computed for a dense term.</param>
    private readonly record struct Term(int Offset, TermScorer Scorer, float Bound);
}
