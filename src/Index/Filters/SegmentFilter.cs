using System.Buffers;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Postings;
using MiniMilvus.Index.Values;

namespace MiniMilvus.Index.Filters;

/// <summary>The rows and indexes of a segment, as a filter reads them.</summary>
internal interface IFilterSource
{
    /// <summary>The consecutive rows that are stored together with a row.</summary>
    (ImmutableArray<Column> Columns, int FirstRow, int Rows) ColumnsOf(int row);

    /// <summary>The same columns, for reading a few scattered rows.</summary>
    ImmutableArray<Column> PointColumnsOf(int row) => ColumnsOf(row).Columns;

    /// <summary>The scalar index of a prefix of the rows, in row order. It may be empty.</summary>
    ValueBlock[] BlocksOf(IndexedValue key);

    /// <summary>In an empty bitmap of the first rows, sets the bits of those that have one of the primary keys, deleted or not.</summary>
    void MarkKeys(Column keys, BitSet rows, CancellationToken ct);

    /// <summary>The same for the keys within bounds.</summary>
    void MarkKeys(FieldId key, KeyBounds bounds, BitSet rows, CancellationToken ct);

    /// <inheritdoc cref="Filters.FindWords"/>
    BitSet? FindWords(FieldId field, TextQuery query, CancellationToken ct);

    /// <summary>Prepares to test single rows for a phrase. Null if the field has no index with positions.</summary>
    PhraseSearch? OpenPhrase(FieldId field, TextQuery query);
}

/// <summary>
/// Plans and evaluates a filter on one segment. Conditions run from the cheapest to the most expensive, each on the rows that are left:
/// <code>
/// the condition is             it is evaluated
/// indexed                      on the dictionary, and on the newest rows, which have no index yet
/// a list of primary keys       in the key index, unless fewer rows are left to test
/// a range of string keys       in the key order, likewise
/// not indexed, and narrow      on all remaining rows
/// not indexed, and wide        later, only on the rows that the read is about to return
/// text_match or phrase_match   in the text index, and on the newest rows
/// a phrase of frequent words   by the positions of single rows: at once if few rows are left, and later if it is wide
/// </code>
/// </summary>
/// <param name="seed">The seed for random_sample.</param>
internal sealed class SegmentFilter(IFilterSource segment, ulong seed, CancellationToken stop)
{
    /// <summary>A condition is wide if enough rows of a sample match.</summary>
    private const int SampleRows = 64, SampleMatchesMin = 16;

    /// <summary>Testing a single row costs as much as scanning this many.</summary>
    private const int SingleTestCost = 4;

    private const int SampleRowsMax = 1024;

    /// <summary>A deferred condition costs this many tests for each row that the read wants, including the rows that fail.</summary>
    private const int TestsPerWantedRow = 32;

    /// <summary>How many rows a columnar comparison and an index handle in the time of one row-wise test.</summary>
    private const int ColumnarSpeedup = 16, IndexSpeedup = 256;

    /// <summary>Selected rows are copied before they are tested, at most this many at a time.</summary>
    private const int PickedRowsMax = 128;

    /// <summary>A condition with more phrases searches for one at a time, which bounds the memory of their cursors.</summary>
    private const int SinglePhrasesMax = 16;

    /// <summary>The rows tested without an index, once per condition. Deferred tests are few, and are not counted.</summary>
    public long RowsScanned { get; private set; }

    /// <summary>The values that were tested or looked up in indexes.</summary>
    public long ValuesTested { get; private set; }

    /// <summary>Estimates the cost of a condition, in rows tested.</summary>
    public static long CostOf(PredicateNode node, IFilterSource segment, int rows) => node switch
    {
        AndOrNode both => both.Parts.Sum(part => CostOf(part, segment, rows)),
        IndexedNode leaf when segment.BlocksOf(leaf.Key) is [.., var last] blocks =>
            blocks.Sum(leaf.CostOf) + (rows / IndexSpeedup) + Math.Max(0, rows - last.End),
        KeyListNode list => Math.Min(list.LookupCost, rows),
        KeyRangeNode => rows / IndexSpeedup,
        _ => rows,
    };

    /// <summary>
    /// Like <see cref="Apply"/>, for a read that enforces the key bounds itself and stops at its limit. Unlike a vector search, it can
    /// defer a narrow condition too, if finding the wanted rows one by one is cheaper than a scan.
    /// </summary>
    public Func<int, bool>? ApplyInKeyOrder(KeyBounds bounds, BitSet rows, long wanted)
    {
        ImmutableArray<PredicateNode> deferred = [];
        IEnumerable<PredicateNode> comparisons = bounds.Comparisons;
        foreach (PredicateNode part in CheapestFirst([.. bounds.Others.SelectMany(Conjuncts)], rows))
        {
            if (TryTestPhrasesSingly(part, rows, wanted, ref deferred)) continue;
            long cost = IsSlow(part) ? Math.Min(CostOf(part, segment, rows.Length), rows.Count()) : 0;
            bool isScan = cost > rows.Length / ColumnarSpeedup;

            // With SingleTestCost matches in a sample of this size, both ways cost the same.
            int sample = (int)Math.Min(cost / (wanted + SampleRows), SampleRowsMax);
            if (isScan && sample >= SingleTestCost && CanTestSingly(part)
                && HasMatches(new AndOrNode(deferred.Add(part), isAnd: true), rows, sample, SingleTestCost))
            {
                deferred = deferred.Add(part);
                continue;
            }

            if (isScan)
            {
                foreach (PredicateNode comparison in comparisons) Narrow(comparison, rows); // Cheaper than testing rows out of range.
                comparisons = [];
            }

            Narrow(part, rows);
        }

        var test = new AndOrNode(deferred, isAnd: true);
        return deferred.IsEmpty ? null : row => Matches(test, row);
    }

    /// <summary>Clears the bits of the rows that do not match.</summary>
    /// <param name="wanted">How many rows the read returns, or null if it needs all matches.</param>
    /// <returns>The thread-safe test of the deferred conditions, or null if there are none.</returns>
    public Func<int, bool>? Apply(ColumnPredicate predicate, BitSet rows, long? wanted)
    {
        ImmutableArray<PredicateNode> deferred = [];
        foreach (PredicateNode part in CheapestFirst([.. Conjuncts(predicate.Root)], rows))
        {
            if (TryTestPhrasesSingly(part, rows, wanted, ref deferred)) continue;
            long costMax = DeferredCostOf(wanted);
            bool isCostly = part.IsRowWise && CostOf(part, segment, rows.Length) > costMax && rows.Count() > costMax;
            if (isCostly && IsWide(new AndOrNode(deferred.Add(part), isAnd: true), rows)) deferred = deferred.Add(part);
            else Narrow(part, rows);
        }

        var rest = new AndOrNode(deferred, isAnd: true);
        return deferred.IsEmpty ? null : row => Matches(rest, row);
    }

    private static IEnumerable<PredicateNode> Conjuncts(PredicateNode node) =>
        node is AndOrNode { IsAnd: true } all ? all.Parts.SelectMany(Conjuncts) : [node];

    private static long DeferredCostOf(long? wanted) => TestsPerWantedRow * (wanted + SampleRows) ?? long.MaxValue;

    /// <summary>Applies or defers a condition with phrases, unless a search of all rows for them is cheaper.</summary>
    private bool TryTestPhrasesSingly(PredicateNode part, BitSet rows, long? wanted, ref ImmutableArray<PredicateNode> deferred)
    {
        long phrases = PhraseRowNode.CountPhrases(part), searchCost = 0;
        if (phrases is 0 or > SinglePhrasesMax || PhraseRowNode.Bind(part, segment, ref searchCost) is not { } singly) return false;

        if (rows.Count() * phrases * PhraseRowNode.TestCost < searchCost)
        {
            Narrow(singly, rows);
            return true;
        }

        if (searchCost / phrases <= DeferredCostOf(wanted) || !IsWide(new AndOrNode(deferred.Add(singly), isAnd: true), rows)) return false;
        deferred = deferred.Add(singly);
        return true;
    }

    private ImmutableArray<PredicateNode> CheapestFirst(ImmutableArray<PredicateNode> parts, BitSet rows) => parts.Length == 1
        ? parts
        : [.. parts.OrderBy(part => CostOf(part, segment, rows.Length) * (part.IsRowWise ? ColumnarSpeedup : 1))];

    private static bool IsSlow(PredicateNode node) =>
        node is AndOrNode both ? both.Parts.Any(IsSlow) : node.IsRowWise || node is IndexedNode { Key.Field.Type: DataType.VarChar };

    /// <summary>False for text conditions, which would analyze the row instead of using its postings.</summary>
    public static bool CanTestSingly(PredicateNode node) =>
        node is AndOrNode both ? both.Parts.All(CanTestSingly) : node.IsRowWise || node is IndexedNode or FieldNullNode;

    private bool IsWide(PredicateNode node, BitSet rows) => HasMatches(node, rows, SampleRows, SampleMatchesMin);

    private bool HasMatches(PredicateNode node, BitSet rows, int sample, int matchesMin)
    {
        // The positions are random, because values often repeat with a period.
        var random = new Random(rows.Length);
        return Enumerable.Range(0, sample).Select(_ => rows.NextSet(random.Next(rows.Length))).Distinct()
            .Where(row => row >= 0 && Matches(node, row)).Skip(matchesMin - 1).Any();
    }

    private bool Matches(PredicateNode node, int row)
    {
        var (columns, firstRow) = (segment.PointColumnsOf(row), segment.ColumnsOf(row).FirstRow);
        Span<ulong> bit = [0];
        node.Evaluate(new ColumnBatch(columns, 1, stop) { Seed = seed, FirstRow = firstRow, Picked = new[] { row - firstRow } }, bit);
        return bit[0] != 0;
    }

    private void Narrow(PredicateNode node, BitSet rows)
    {
        stop.ThrowIfCancellationRequested();
        switch (node)
        {
            case AndOrNode { IsAnd: true } all:
                foreach (PredicateNode part in CheapestFirst(all.Parts, rows)) Narrow(part, rows);
                break;
            case AndOrNode any:
                BitSet unmatched = rows.Clone(), matched = new(rows.Length);
                foreach (PredicateNode part in CheapestFirst(any.Parts, rows))
                {
                    Narrow(part, matched.Or(unmatched));
                    unmatched.AndNot(matched);
                    matched.Clear();
                }

                rows.AndNot(unmatched);
                break;
            case KeyListNode list when list.LookupCost <= rows.Count():
                var listed = new BitSet(rows.Length);
                segment.MarkKeys(list.Keys, listed, stop);
                rows.And(list.IsNegated ? listed.Not() : listed);
                break;
            case KeyRangeNode range when rows.Count() > rows.Length / IndexSpeedup:
                var within = new BitSet(rows.Length);
                segment.MarkKeys(range.Key, range.Bounds, within, stop);
                rows.And(range.IsNegated ? within.Not() : within);
                break;
            default:
                Scan(node, rows, node is IndexedNode leaf ? LookUp(leaf, rows) : 0, rows.Length);
                break;
        }
    }

    /// <returns>The first row without an index.</returns>
    private int LookUp(IndexedNode node, BitSet rows)
    {
        Span<ulong> buffer = stackalloc ulong[ValueBlock.RowsMax / 64];
        int end = 0;
        foreach (ValueBlock block in segment.BlocksOf(node.Key))
        {
            if (end == rows.Length) break;
            end = Math.Min(block.End, rows.Length);
            bool usesIndex = node.IsCheaperThanScan(block, rows.Count(block.FirstRow, end - block.FirstRow));
            if (usesIndex)
            {
                Span<ulong> bits = buffer[..ColumnPredicate.WordsFor(block.Rows)];
                bits.Clear();
                ValuesTested += node.Mark(block, bits, stop);
                rows.AndAt(block.FirstRow, end - block.FirstRow, bits);
            }

            if (!usesIndex || !node.IsExact) Scan(node, rows, block.FirstRow, end);
        }

        return end;
    }

    private void Scan(PredicateNode node, BitSet rows, int row, int end)
    {
        KnownWords? words = null;
        int wordsEnd = 0;
        while ((row = rows.NextSet(row)) >= 0 && row < end)
        {
            var (columns, firstRow, count) = segment.ColumnsOf(row);
            int runEnd = Math.Min(end, firstRow + count), candidates = rows.Count(row, runEnd - row);
            words ??= new KnownWords(FindWords);
            if ((long)candidates * (node.IsRowWise ? 2 : ColumnarSpeedup) > runEnd - firstRow)
            {
                ulong[] rented = ArrayPool<ulong>.Shared.Rent(ColumnPredicate.WordsFor(runEnd - firstRow));
                Evaluate(runEnd - firstRow, default, rented);
                rows.AndAt(firstRow, runEnd - firstRow, rented);
                ArrayPool<ulong>.Shared.Return(rented);
                candidates = 0;
            }

            if (candidates < SampleRows) columns = segment.PointColumnsOf(row);
            for (; candidates > 0; candidates -= PickedRowsMax)
            {
                var (picked, bits) = (new int[Math.Min(candidates, PickedRowsMax)], new ulong[PickedRowsMax / 64]);
                for (int i = 0; i < picked.Length; i++, row++) picked[i] = (row = rows.NextSet(row)) - firstRow;
                Evaluate(picked.Length, picked, bits);
                for (int i = 0; i < picked.Length; i++) rows.Set(firstRow + picked[i], (bits[i >> 6] >> i & 1) != 0);
            }

            row = runEnd;

            void Evaluate(int length, ReadOnlyMemory<int> picked, Span<ulong> into)
            {
                node.Evaluate(
                    new ColumnBatch(columns, length, stop) { Seed = seed, FirstRow = firstRow, Words = words, Picked = picked },
                    into[..ColumnPredicate.WordsFor(length)]);
                RowsScanned += Math.Clamp(runEnd - wordsEnd, 0, length);
            }
        }

        BitSet? FindWords(FieldId field, TextQuery query)
        {
            BitSet? found = segment.FindWords(field, query, stop);
            wordsEnd = found?.Length ?? 0;
            return found;
        }
    }
}
