using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Catalog;
using CoreField = MiniMilvus.Core.Schema.FieldSchema;
using CoreType = MiniMilvus.Core.Schema.DataType;

namespace MiniMilvus.Proxy.Writes;

/// <summary>Estimates what the rows of a write take beyond their request, including the nulls and default values that it omits.</summary>
internal static class RowMemory
{
    /// <summary>Rows are copied into the messages of their shards, into log entries and blocks, and by the log's two readers.</summary>
    private const int Copies = 5;

    /// <summary>Analysis adds the counts of a text's tokens, and their positions.</summary>
    private const int AnalyzedCopies = 2;

    /// <summary>A row's key in the checks for duplicates, in the delete that accompanies it, and in the response.</summary>
    private const int KeyBytes = 96;

    /// <summary>With versions: a row's document in the tables of its plan, and the stored row that it is compared with.</summary>
    private const int DocumentBytes = 768;

    public static long Of(CollectionRecord collection, IEnumerable<FieldData> fields, uint rows)
    {
        var schema = collection.Schema;
        var rowBytes = KeyBytes + (DocumentRule.Of(collection) is null ? 0L : DocumentBytes);
        var bytes = rows * schema.Fields.Sum(FixedBytesOf);
        foreach (var data in fields)
        {
            var field = schema.Find(data.FieldName);
            if (field?.Type != CoreType.FloatVector)
            {
                bytes += (long)data.CalculateSize() * (field is { IsAnalyzed: true } ? AnalyzedCopies : 1);
            }
        }

        return (Copies * bytes) + (rowBytes * rows);
    }

    private static long FixedBytesOf(CoreField field) =>
        field.Type == CoreType.FloatVector ? sizeof(float) * field.Dim : sizeof(long) + (field.DefaultValueJson?.Length ?? 0);
}
