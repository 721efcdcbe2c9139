namespace MiniMilvus.Index.Filters;

/// <summary>Bernoulli sampling of rows, determined by the seed.</summary>
internal sealed class SampleNode(double share) : PredicateNode
{
    public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
    {
        into.Clear();
        for (int row = 0; row < batch.Rows; row++)
        {
            // SplitMix64 of the row's number.
            ulong mixed = batch.Seed + (((ulong)batch.NumberOf(row) + 1) * 0x9E3779B97F4A7C15UL);
            mixed = (mixed ^ (mixed >> 30)) * 0xBF58476D1CE4E5B9UL;
            mixed = (mixed ^ (mixed >> 27)) * 0x94D049BB133111EBUL;
            if (((mixed ^ (mixed >> 31)) >> 11) * (1.0 / (1UL << 53)) < share) into[row >> 6] |= 1UL << row;
        }
    }
}
