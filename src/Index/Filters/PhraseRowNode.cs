using MiniMilvus.Index.Postings;

namespace MiniMilvus.Index.Filters;

/// <summary>Evaluates phrase_match on single rows of one segment, by their positions. Unindexed rows are scanned.</summary>
internal sealed class PhraseRowNode(WordsNode scan, PhraseSearch phrase) : PredicateNode
{
    /// <summary>Finding a row's place in the lists of positions costs as much as this many row-wise tests.</summary>
    public const int TestCost = 16;

    /// <summary>A search of all rows passes this many positions in the time of one row-wise test.</summary>
    private const int PositionsPerTest = 8;

    public override bool IsRowWise => true;

    /// <summary>Rewrites a condition so that it tests its phrases row by row.</summary>
    /// <param name="searchCost">Increased by the cost of searching all rows for these phrases instead, in rows tested.</param>
    /// <returns>Null if a part of the condition would have to analyze the text of each row.</returns>
    public static PredicateNode? Bind(PredicateNode node, IFilterSource segment, ref long searchCost)
    {
        switch (node)
        {
            case WordsNode { Query.HasOrder: true } words when segment.OpenPhrase(words.Field, words.Query) is { } phrase:
                searchCost += phrase.Cost / PositionsPerTest;
                return new PhraseRowNode(words, phrase);
            case AndOrNode both:
                var parts = new List<PredicateNode>();
                foreach (PredicateNode part in both.Parts)
                {
                    if (Bind(part, segment, ref searchCost) is not { } bound)
                    {
                        return null;
                    }

                    parts.Add(bound);
                }

                return new AndOrNode([.. parts], both.IsAnd);
            default:
                return SegmentFilter.CanTestSingly(node) ? node : null;
        }
    }

    public static int CountPhrases(PredicateNode node) =>
        node is AndOrNode both ? both.Parts.Sum(CountPhrases) : node is WordsNode { Query.HasOrder: true } ? 1 : 0;

    public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
    {
        // Rows are in ascending order. Only the column can tell a null from a text without the phrase, and a negation must know.
        if (scan.IsNegated || batch.NumberOf(batch.Rows - 1) >= phrase.End)
        {
            scan.Evaluate(batch, phrase, into);
            return;
        }

        into.Clear();
        for (int row = 0; row < batch.Rows; row++)
        {
            if (phrase.IsIn(batch.NumberOf(row), batch.Stop))
            {
                into[row >> 6] |= 1UL << row;
            }
        }
    }
}
