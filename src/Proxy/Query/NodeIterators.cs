using System.Globalization;
using System.IO.Hashing;
using System.Text;
using Grpc.Core;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Proxy.Query;

// The Node SDK's query iterator sends neither the collection's id nor a timestamp. It counts the matches, and then sends ordinary queries:
//
//   count(*)   year > 2000                                  3 rows
//   limit 2    id > -9223372036854775807 && (year > 2000)   4, 7
//   limit 1    id > 7 && (year > 2000)                      9
//
// Each answer determines the filter of the next request, so the proxy can recognize that request and knows which collection it continues.

/// <summary>Fails a query iterator of the Node SDK whose name has moved to another collection since its previous request.</summary>
internal sealed class NodeIterators
{
    private const int CursorsMax = 4096;

    private readonly Lock _lock = new();

    /// <summary>The expected requests, oldest first.</summary>
    private readonly List<Cursor> _cursors = [];

    public static bool IsClient(string userAgent) => userAgent.Contains("grpc-node", StringComparison.Ordinal);

    /// <summary>Whether the request is the one that an iterator is expected to send next.</summary>
    /// <exception cref="RpcException">
    /// InvalidArgument, which the SDK does not retry. It would take an error in the response for the end of the rows.
    /// </exception>
    public bool IsPage(CollectionRecord collection, QueryRequest request)
    {
        if (request.QueryParams.All(parameter => parameter.Key != "limit"))
        {
            return false;
        }

        var hash = Hash(collection, request, request.Expr);
        lock (_lock)
        {
            var expected = _cursors.FindAll(cursor => cursor.Request == hash);
            if (expected.Count == 0 || expected.Exists(cursor => cursor.Collection == collection.Id))
            {
                return expected.Count > 0;
            }

            _cursors.Remove(expected[0]); // An abandoned iterator must not fail an equal query more than once.
        }

        throw new RpcException(new Status(StatusCode.InvalidArgument,
            $"query iterator: '{request.CollectionName}' has moved to another collection since the iterator began; start it again"));
    }

    /// <summary>Records the request that follows if this one belongs to an iterator.</summary>
    public void Advance(CollectionRecord collection, QueryRequest request, QueryResults answer)
    {
        var key = collection.Schema.PrimaryKey;
        var isText = key.WireType == DataType.VarChar;
        if (answer.OutputFields is [QueryHandler.Count])
        {
            var filter = request.Expr.Length == 0 ? "" : $" && ({request.Expr})";
            Expect(isText ? "''" : "-9223372036854775807", filter, answer.FieldsData[0].Scalars.LongData.Data[0], isFirstPage: true);
            return;
        }

        if (Take(Hash(collection, request, request.Expr), collection.Id) is not { } cursor)
        {
            return;
        }

        var keys = answer.FieldsData.FirstOrDefault(column => column.FieldName == key.Name)?.Scalars;
        var rows = (isText ? keys?.StringData?.Data.Count : keys?.LongData?.Data.Count) ?? 0;
        if (rows > 0)
        {
            var last = isText ? $"'{keys!.StringData.Data[^1]}'" : keys!.LongData.Data[^1].ToString(CultureInfo.InvariantCulture);
            Expect(last, request.Expr[^cursor.FilterLength..], cursor.RemainingRows - rows, isFirstPage: false);
        }

        void Expect(string after, string filter, long remainingRows, bool isFirstPage)
        {
            if (remainingRows > 0)
            {
                var next = Hash(collection, request, $"{key.Name} > {after}{filter}");
                Add(new Cursor(next, collection.Id, filter.Length, remainingRows, isFirstPage));
            }
        }
    }

    private static UInt128 Hash(CollectionRecord collection, QueryRequest request, string filter) =>
        XxHash128.HashToUInt128(Encoding.UTF8.GetBytes($"{collection.Database}\n{request.CollectionName}\n{filter}"));

    private Cursor? Take(UInt128 request, CollectionId collection)
    {
        lock (_lock)
        {
            var cursor = _cursors.FindLast(c => c.Request == request && c.Collection == collection);
            return cursor is not null && _cursors.Remove(cursor) ? cursor : null;
        }
    }

    private void Add(Cursor cursor)
    {
        lock (_lock)
        {
            if (_cursors.Count == CursorsMax)
            {
                // Most counts start no iterator, and must not displace those that run.
                _cursors.RemoveAt(Math.Max(0, _cursors.FindIndex(c => c.IsFirstPage)));
            }

            _cursors.Add(cursor);
        }
    }

    /// <param name="FilterLength">The length of the request's filter after its bound on the key.</param>
    private sealed record Cursor(UInt128 Request, CollectionId Collection, int FilterLength, long RemainingRows, bool IsFirstPage);
}
