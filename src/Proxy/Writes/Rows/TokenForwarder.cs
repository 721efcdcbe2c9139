using System.Collections.Immutable;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// Decides whether insert messages carry the tokens that the proxy found for BM25, so that query nodes need not analyze the texts again.
/// Tokens never make a write fail: they are left out wherever they approach a size limit.
/// </summary>
internal sealed class TokenForwarder(long requestBytesMax, int entryBytesMax)
{
    /// <summary>The tokens of the rows, for each field that has them.</summary>
    public static ImmutableArray<AnalyzedTexts> Find(RowBatch rows) =>
        [.. rows.Columns.OfType<SparseVectorColumn>().Select(column => column.Input).OfType<AnalyzedTexts>().Distinct()];

    /// <summary>Removes the tokens from a shard's inserts that take more than half of a limit. The rest is for keys and receipts.</summary>
    public ImmutableArray<MessageBody> Limit(ReadOnlySpan<InsertBody> inserts)
    {
        long bytes = 0;
        foreach (var insert in inserts)
        {
            bytes += insert.Bytes;
        }

        var limited = ImmutableArray.CreateBuilder<MessageBody>(inserts.Length);
        foreach (var insert in inserts)
        {
            var fits = bytes <= requestBytesMax / 2 && insert.Bytes <= entryBytesMax / 2;
            limited.Add(fits ? insert : insert with { Texts = [] });
        }

        return limited.MoveToImmutable();
    }
}
