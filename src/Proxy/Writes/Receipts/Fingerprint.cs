using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Expressions;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// Hashes the payload of a request, to detect a key that is used for two different ones. It omits what may differ between attempts, such
/// as the name by which the collection is addressed and the schema timestamp. A fingerprint is never zero.
/// </summary>
internal static partial class Fingerprint
{
    /// <param name="request">An insert, upsert or delete.</param>
    public static ulong Of(IMessage request, CollectionRecord collection) => request switch
    {
        InsertRequest r => Of(["insert", Partition(r.PartitionName)], Rows(r.FieldsData, r.NumRows, isPartial: false)),
        UpsertRequest r => Of(r, InsertHandler.IsPartial(r)),
        _ => Of((DeleteRequest)request, collection),
    };

    public static ulong Of(CreateImport import) => Of(
        [import.Partition, .. import.Options.SelectMany(option => new[] { option.Key, option.Value })],
        import.Files.Select(file => new StringArray { Data = { file.Paths } }));

    public static ulong Of(IEnumerable<string> texts, params IEnumerable<IMessage> messages)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var message in messages.Prepend(new StringArray { Data = { texts } }))
        {
            var size = message.CalculateSize();
            using var buffer = MemoryPool<byte>.Shared.Rent(sizeof(int) + size);
            var bytes = buffer.Memory.Span[..(sizeof(int) + size)];
            BinaryPrimitives.WriteInt32LittleEndian(bytes, size);
            message.WriteTo(bytes[sizeof(int)..]);
            hash.AppendData(bytes);
        }

        return BinaryPrimitives.ReadUInt64LittleEndian(hash.GetHashAndReset()) | 1;
    }

    private static string Partition(string name) => name.Length > 0 ? name : CollectionRecord.DefaultPartition;

    private static ulong Of(UpsertRequest request, bool isPartial)
    {
        string[] texts = [isPartial ? "partial upsert" : "upsert", Partition(request.PartitionName)];
        var messages = request.FieldOps.OrderBy(o => o.FieldName, StringComparer.Ordinal)
            .Concat(Rows(request.FieldsData, request.NumRows, isPartial));
        return request.HasReplaceFilter ? Of(texts, request.ReplaceFilter, request.ExprTemplateValues, messages) : Of(texts, messages);
    }

    /// <summary>A parsed filter changes with fields, indexes and the time zone, unless it only lists primary keys.</summary>
    private static ulong Of(DeleteRequest request, CollectionRecord collection)
    {
        var kind = request.HasVersion ? $"delete {request.Version}" : "delete";
        if (DeleteHandler.TryParse(request, collection) is { } filter
            && FilterExpression.TryGetPrimaryKeys(filter, collection.Schema) is not null)
        {
            return Of([kind, request.PartitionName, filter.ToText()]);
        }

        return Of([kind, request.PartitionName], request.Expr, request.ExprTemplateValues, []);
    }

    private static ulong Of(string[] texts, string filter, IDictionary<string, TemplateValue> values, IEnumerable<IMessage> messages)
    {
        var templates = values.OrderBy(t => t.Key, StringComparer.Ordinal).ToList();
        return Of(
            [.. texts, Token().Replace(filter.Trim(), "$1 "), .. templates.Select(t => t.Key)],
            messages.Concat(templates.Select(t => t.Value)));
    }

    private static IEnumerable<IMessage> Rows(IEnumerable<FieldData> columns, uint count, bool isPartial) =>
        [new LongArray { Data = { count, unchecked((long)RowHash.Of(columns, countsNulls: isPartial)) } }];

    /// <summary>A string, word or symbol of a filter, and the white space after it.</summary>
    [GeneratedRegex("""("(?>\\.|[^"\\]+)*"?|'(?>\\.|[^'\\]+)*'?|\w+|\S)\s*""")]
    private static partial Regex Token();
}
