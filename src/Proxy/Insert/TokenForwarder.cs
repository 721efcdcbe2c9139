using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;

namespace MiniMilvus.Proxy.Insert;

/// <summary>
/// Decides whether insert messages carry the tokens that the proxy found for BM25, so that query nodes need not analyze the texts again.
/// Tokens never make a write fail: they are left out while an older process could not read them, and wherever they approach a size limit.
/// </summary>
/// <param name="readClusterVersion">Null if every process is of this release.</param>
internal sealed class TokenForwarder(Func<CancellationToken, ValueTask<int?>>? readClusterVersion, long requestBytesMax, int entryBytesMax)
{
    private volatile bool _isAllowed = readClusterVersion is null;

    /// <summary>The tokens of the rows, for each field that has them.</summary>
    public async ValueTask<ImmutableArray<AnalyzedTexts>> FindAsync(RowBatch rows, CancellationToken ct)
    {
        if (!rows.Columns.Any(column => column is SparseVectorColumn { Input: not null }))
        {
            return [];
        }

        // The cluster version never decreases, so the metadata is read only until it is high enough.
        if (!_isAllowed && await readClusterVersion!(ct) is < ProtocolVersion.Eighth)
        {
            return [];
        }

        _isAllowed = true;
        return [.. rows.Columns.OfType<SparseVectorColumn>().Select(column => column.Input).OfType<AnalyzedTexts>().Distinct()];
    }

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
