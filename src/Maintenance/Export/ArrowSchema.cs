using Apache.Arrow;
using Apache.Arrow.Types;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Errors;
using MiniMilvus.Import.Formats;

namespace MiniMilvus.Maintenance.Export;

/// <summary>The column types of an export, in both formats (the table in docs/export.md).</summary>
internal static class ArrowSchema
{
    public const string Dynamic = Core.Schema.CollectionSchema.DynamicFieldName;

    /// <summary>Parquet stores a string column with this extension type as JSON.</summary>
    private static readonly KeyValuePair<string, string> s_json = new("ARROW:extension:name", "arrow.json");

    public static Schema Of(CollectionSchema collection, bool hasPartitions)
    {
        var fields = collection.Fields.Select(FieldOf).Concat(collection.StructArrayFields.Select(FieldOf)).ToList();
        if (hasPartitions)
        {
            fields.Add(new Field(ImportFields.Partition, StringType.Default, nullable: false));
        }

        if (collection.EnableDynamicField)
        {
            fields.Add(new Field(Dynamic, StringType.Default, nullable: false, [s_json]));
        }

        return new Schema(fields, metadata: null);
    }

    public static bool IsJson(Field field) => field.Metadata?.Contains(s_json) == true;

    private static Field FieldOf(FieldSchema field) => field.DataType switch
    {
        DataType.Json => new Field(field.Name, StringType.Default, field.Nullable, [s_json]),
        DataType.Array => new Field(field.Name, ListOf(TypeOf(field.ElementType)), field.Nullable),
        _ => new Field(field.Name, TypeOf(field.DataType), field.Nullable),
    };

    private static Field FieldOf(StructArrayFieldSchema array)
    {
        var parts = array.Fields.Select(part => new Field(part.Name, TypeOf(part.ElementType), nullable: false));
        return new Field(array.Name, ListOf(new StructType([.. parts])), array.Nullable);
    }

    private static IArrowType TypeOf(DataType type) => type switch
    {
        DataType.Bool => BooleanType.Default,
        DataType.Int8 => Int8Type.Default,
        DataType.Int16 => Int16Type.Default,
        DataType.Int32 => Int32Type.Default,
        DataType.Int64 => Int64Type.Default,
        DataType.Float => FloatType.Default,
        DataType.Double => DoubleType.Default,
        DataType.VarChar or DataType.Geometry => StringType.Default,
        DataType.Timestamptz => new TimestampType(TimeUnit.Microsecond, "UTC"),
        DataType.FloatVector or DataType.Float16Vector or DataType.Bfloat16Vector => ListOf(FloatType.Default),
        DataType.Int8Vector => ListOf(Int8Type.Default),
        DataType.BinaryVector => ListOf(UInt8Type.Default),
        DataType.SparseFloatVector => SparseVectorType(),
        _ => throw MiniMilvusException.Invalid($"cannot export a field of type {type}; use the command of the server's release"),
    };

    /// <summary>The form that Milvus imports. Unlike a map, it also survives pandas and polars.</summary>
    private static StructType SparseVectorType() => new(
    [
        new Field("indices", ListOf(UInt32Type.Default), nullable: true),
        new Field("values", ListOf(FloatType.Default), nullable: true),
    ]);

    private static ListType ListOf(IArrowType element) => new(new Field("element", element, nullable: false));
}
