using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Subscriptions.Events;

/// <summary>Reads from the query nodes what the log lacks. It returns exactly the rows at a timestamp, or fails.</summary>
/// <param name="export">Null unless the stream is an export.</param>
internal sealed class RowScanner(
    Retriever retriever, CatalogChanges changes, CallMemory memory, ExportSelection? export, ProxyOptions options)
{
    private const int FirstPageKeys = 64;

    private long _pageKeys = FirstPageKeys;

    private long PageBytes => options.SubscriberBufferBytes / 2;

    /// <summary>All rows of the next keys at the token's tick, with the fields that the consumer knows. Null after the last page.</summary>
    /// <remarks>The previous page must have been sent, because its memory is released.</remarks>
    public async ValueTask<RowBatch?> NextPageAsync(ImmutableArray<PartitionId> partitions, ResumeToken token, CancellationToken ct)
    {
        var collection = changes.Collection;
        var (key, fields) = (collection.Schema.PrimaryKey, collection.Schema.Fields);
        if (collection.Partitions.FirstOrDefault(p => p.IsReleased && partitions.Contains(p.Id)) is { } released)
        {
            throw MiniMilvusException.Invalid(ErrorReason.PartitionNotLoaded,
                $"partition not loaded[collection={collection.Name}][partition={released.Name}]; load it first");
        }

        var after = token.ScanKey is not { } last ? null : new CompareFilter(
            new FieldOperand(key), CompareOperator.Greater,
            new ConstantOperand(last.Text is null ? FilterValue.Of(last.Number) : FilterValue.Of(last.Text)));
        var known = fields.Take(token.FieldCount > 0 ? token.FieldCount : fields.Length).Where(f => f.Function is null);
        var output = export?.Fields.Ids ?? [.. known.Select(f => f.Id)];
        var filter = Both(after, export?.Filter);
        while (true)
        {
            memory.ReleaseMessages();

            // The last row and the scan's lists exceed the page.
            await memory.ReserveInAdvanceAsync(CallMemory.Copies * (PageBytes + (PageBytes / 4)), presentBytes: 0, ct);
            try
            {
                var page = await ReadAsync(partitions, filter, output, _pageKeys, token.Tick, ct);
                _pageKeys = Math.Clamp(2L * page.Count, FirstPageKeys, Math.Max(FirstPageKeys, options.ResultWindowMax));
                return page.Count > 0 ? page : null;
            }
            catch (MiniMilvusException e) when (e.Reason == ErrorReason.MessageTooLarge && _pageKeys > 1)
            {
                _pageKeys /= 2; // Rows in a bucket are fetched before the page is cut to size.
            }
        }
    }

    public ImmutableArray<PartitionId> WithParts(PartitionId partition, Timestamp at) =>
        [.. Catalog.WithParts(changes.Collection, partition, at).Union([partition])];

    public async ValueTask<bool> HasAnyAsync(IEnumerable<PartitionId> partitions, Column keys, Timestamp at, CancellationToken ct)
    {
        var key = changes.Collection.Schema.PrimaryKey;
        var filter = new InFilter(new FieldOperand(key), [.. Enumerable.Range(0, keys.Count).Select(keys.ValueAt)]);
        return (await ReadAsync([.. partitions.SelectMany(p => WithParts(p, at))], filter, [key.Id], 1, at, ct)).Count > 0;
    }

    /// <summary>The conditions stay on one level, where the query node looks for the bounds of the key.</summary>
    private static FilterExpression? Both(FilterExpression? after, FilterExpression? selected) => (after, selected) switch
    {
        (null, _) => selected,
        (_, null) => after,
        (_, AndFilter all) => new AndFilter([after, .. all.Parts]),
        _ => new AndFilter([after, selected]),
    };

    private async ValueTask<RowBatch> ReadAsync(
        ImmutableArray<PartitionId> partitions, FilterExpression? filter, ImmutableArray<FieldId> fields, long limit, Timestamp at,
        CancellationToken ct)
    {
        var collection = changes.Collection;
        Retriever.CheckLoaded(collection);
        var request = Retriever.RequestFor(collection) with
        {
            Partitions = partitions,
            Where = ReadFilter.Of(filter),
            OutputFields = fields,
            Limit = limit,
            PageBytes = PageBytes,
        };
        RetrieveResult result;
        try
        {
            result = await retriever.RetrieveAsync(collection, request, new ReadSnapshot(ReadPoint.Exactly(at)), ct);
        }
        catch (UnreadablePointException)
        {
            throw ResumeToken.TooOld("compaction has removed rows that were not delivered yet");
        }

        if (result.Count == 0) // A dropped partition reads as empty, even at an earlier timestamp.
        {
            await changes.RefreshAsync(ct);
            var live = changes.Collection.Partitions.Where(p => p.State != DdlState.Dropping).Select(p => p.Id);
            if (partitions.Select(p => p.Whole).Except(live).Any())
            {
                throw ResumeToken.TooOld("a partition was dropped or truncated before its rows were delivered");
            }
        }

        return new RowBatch(collection.Schema.PrimaryKey.Id, result.Columns);
    }
}
