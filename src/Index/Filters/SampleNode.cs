namespace MiniMilvus.Index.Filters;

/// <summary>
/// Evaluates random_sample: selects each row independently with the given probability. The same seed selects the same rows.
/// </summary>
internal sealed class SampleNode(double probability) : PredicateNode
{
    public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
    {
        into.Clear();
        for (int row = 0; row < batch.Rows; row++)
        {
            // Hash the seed and the row number with SplitMix64, then map the top 53 bits to a number in [0, 1).
            ulong hash = batch.Seed + (((ulong)batch.NumberOf(row) + 1) * 0x9E3779B97F4A7C15UL);
            hash = (hash ^ (hash >> 30)) * 0xBF58476D1CE4E5B9UL;
            hash = (hash ^ (hash >> 27)) * 0x94D049BB133111EBUL;
            if (((hash ^ (hash >> 31)) >> 11) * (1.0 / (1UL << 53)) < probability) into[row >> 6] |= 1UL << row;
        }
    }
}
