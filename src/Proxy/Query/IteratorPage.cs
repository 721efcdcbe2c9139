using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Proxy.Query;

/// <summary>
/// A query iterator continues after the last key of its page, so it would skip that key's rows in further partitions (Q20). Its page
/// therefore ends before a key whose rows do not all fit.
/// </summary>
internal static class IteratorPage
{
    /// <param name="takesLongerPage">False for the clients that cut a page to their batch size, as pymilvus does unless that is 1.</param>
    public static async ValueTask<RetrieveResult> ReadAsync(
        CollectionRecord collection, RetrieveRequest request, bool takesLongerPage, Func<RetrieveRequest, ValueTask<RetrieveResult>> read)
    {
        var limit = (int)request.Limit!.Value;
        var page = await read(request with { Limit = limit + 1 });
        if (page.Count <= limit)
        {
            return page;
        }

        var keys = KeysOf(collection, page);
        var whole = keys.IndexOf(keys[limit]);
        if (whole > 0)
        {
            return Take(page, whole);
        }

        if (!takesLongerPage && limit > 1)
        {
            throw MiniMilvusException.Invalid($"query iterator: key {keys[0]} has rows in more than {limit} partitions; "
                + "raise the batch size, or name fewer partitions");
        }

        page = await read(request with { Limit = Catalog.PartitionsOf(collection).Count() });
        return Take(page, KeysOf(collection, page).LastIndexOf(keys[0]) + 1);
    }

    private static List<PrimaryKey> KeysOf(CollectionRecord collection, RetrieveResult page) =>
        [.. KeyColumns.KeysOf(page.Columns.First(column => column.Field == collection.Schema.PrimaryKey.Id))];

    private static RetrieveResult Take(RetrieveResult page, int count)
    {
        int[] rows = [.. Enumerable.Range(0, count)];
        return page with { Columns = ImmutableArray.CreateRange(page.Columns, column => column.Take(rows)), Count = count };
    }
}
