using System.Diagnostics;
using System.Globalization;
using MiniMilvus.Client;

namespace MiniMilvus.VectorData.Mapping;

/// <summary>A time that is a version. The server needs a Timestamptz for that, which has microseconds. A DateTime counts as UTC.</summary>
internal sealed class TimestampType(Type type) : ScalarType
{
    public override Type ValueType => type;

    /// <summary>The text has a fixed width, so it sorts like the time.</summary>
    public override object Encode(object value)
    {
        var time = value is DateTimeOffset instant ? instant.UtcDateTime : (DateTime)value;
        return time.ToString("yyyy-MM-dd'T'HH:mm:ss.ffffff'Z'", CultureInfo.InvariantCulture);
    }

    public override object Decode(object stored)
    {
        var instant = DateTimeOffset.Parse((string)stored, CultureInfo.InvariantCulture).ToUniversalTime();
        return type == typeof(DateTime) ? instant.DateTime : (object)instant;
    }

    public override object DecodeAll(object[] stored, Type collectionType) => throw new UnreachableException("A version is no array.");

    public override FieldSchema Schema(string name, bool isArray, bool isKey, bool isNullable) =>
        FieldSchema.CreateTimestamptz(name, nullable: isNullable);

    public override FieldData Column(string name, bool isArray, object?[] stored) =>
        FieldData.CreateTimestamptz(name, [.. stored.Cast<string?>()]);

    public override object?[]? Read(FieldData column, bool isArray) =>
        column.DataType == MilvusDataType.Timestamptz ? Of(typeof(string))!.Read(column, isArray) : null;
}
