using System.Globalization;
using MiniMilvus.Client;

namespace MiniMilvus.VectorData.Mapping;

/// <summary>A .NET type and the Milvus type that stores it. Encodings preserve order, so filters and sorts use stored values.</summary>
internal abstract class ScalarType
{
    public const string Names =
        "bool, sbyte, byte, short, int, long, float, double, string, Guid, DateTime, DateTimeOffset, DateOnly, TimeOnly, enums";

    /// <summary>The largest <c>max_length</c> that Milvus accepts.</summary>
    public const int TextBytesMax = 65535;

    /// <summary>The largest <c>max_capacity</c> that Milvus accepts.</summary>
    private const int ArrayLengthMax = 4096;

    private static readonly CultureInfo s_invariant = CultureInfo.InvariantCulture;

    // Times are ISO 8601 text of a fixed width, because Timestamptz has only microseconds and early releases of Milvus 2.6 lack it.
    private static readonly ScalarType[] s_types =
    [
        Native<bool>(), Native<sbyte>(), Native<short>(), Native<int>(), Native<long>(), Native<float>(), Native<double>(),
        Native<string>(),
        new Stored<byte, short>(v => v, s => checked((byte)s)),
        new Stored<Guid, string>(v => v.ToString("D"), Guid.Parse),
        new Stored<DateOnly, string>(v => v.ToString("O", s_invariant), s => DateOnly.Parse(s, s_invariant)),
        new Stored<TimeOnly, string>(v => v.ToString("O", s_invariant), s => TimeOnly.Parse(s, s_invariant)),
        // Comparisons in .NET ignore a DateTime's kind and a DateTimeOffset's offset, so equal values must have equal text.
        new Stored<DateTime, string>(v => new DateTime(v.Ticks).ToString("O", s_invariant), s => DateTime.Parse(s, s_invariant)),
        new Stored<DateTimeOffset, string>(v => v.UtcDateTime.ToString("O", s_invariant), s => DateTimeOffset.Parse(s, s_invariant)),
    ];

    public abstract Type ValueType { get; }

    public static ScalarType? Of(Type type)
    {
        if (type.IsEnum)
        {
            return Of(Enum.GetUnderlyingType(type)) is { } number ? new EnumType(type, number) : null;
        }

        return s_types.Concat(JsonType.All).FirstOrDefault(t => t.ValueType == type);
    }

    /// <summary>A primary key, a partition key or a document is an Int64 or a VarChar.</summary>
    public static ScalarType? OfKey(Type type) => type == typeof(int)
        ? new Stored<int, long>(v => v, s => checked((int)s))
        : type == typeof(long) || type == typeof(string) || type == typeof(Guid) ? Of(type) : null;

    /// <summary>A version is an Int64 or a Timestamptz.</summary>
    public static ScalarType? OfVersion(Type type)
    {
        if (type == typeof(DateTimeOffset) || type == typeof(DateTime))
        {
            return new TimestampType(type);
        }

        return type == typeof(long) || type == typeof(int) ? OfKey(type) : null;
    }

    public abstract object Encode(object value);

    public abstract object Decode(object stored);

    /// <summary>Returns a <c>T[]</c> or a <c>List&lt;T&gt;</c>.</summary>
    public abstract object DecodeAll(object[] stored, Type collectionType);

    public abstract FieldSchema Schema(string name, bool isArray, bool isKey, bool isNullable);

    /// <param name="name">The field.</param>
    /// <param name="isArray">Whether each value is an <c>object[]</c> of stored values.</param>
    /// <param name="stored">One stored value, or null, per row.</param>
    public abstract FieldData Column(string name, bool isArray, object?[] stored);

    /// <summary>The inverse of <see cref="Column"/>. Returns null if the column has another type.</summary>
    public abstract object?[]? Read(FieldData column, bool isArray);

    private static Stored<T, T> Native<T>()
        where T : notnull => new(v => v, s => s);

    private sealed class Stored<TValue, TStored>(Func<TValue, TStored> encode, Func<TStored, TValue> decode) : ScalarType
        where TValue : notnull
        where TStored : notnull
    {
        public override Type ValueType => typeof(TValue);

        public override object Encode(object value) => encode((TValue)value);

        public override object Decode(object stored) => decode((TStored)stored);

        public override object DecodeAll(object[] stored, Type collectionType)
        {
            var values = stored.Select(element => decode((TStored)element));
            return collectionType.IsArray ? values.ToArray() : values.ToList();
        }

        public override FieldSchema Schema(string name, bool isArray, bool isKey, bool isNullable)
        {
            var maxLength = typeof(TValue) == typeof(string) ? TextBytesMax : 36; // A Guid is the longest of the other texts.
            return (isArray, typeof(TStored) == typeof(string)) switch
            {
                (true, true) => FieldSchema.CreateVarcharArray(name, ArrayLengthMax, maxLength, nullable: isNullable),
                (true, false) => FieldSchema.CreateArray<TStored>(name, ArrayLengthMax, nullable: isNullable),
                (false, true) => FieldSchema.CreateVarchar(name, maxLength, isKey, nullable: isNullable),
                (false, false) => FieldSchema.Create<TStored>(name, isKey, nullable: isNullable),
            };
        }

        public override FieldData Column(string name, bool isArray, object?[] stored) => isArray
            ? FieldData.CreateArray<TStored>(name, [.. stored.Select(array => ((object[]?)array)?.Cast<TStored>().ToList())])
            : FieldData.Create<TStored>(
                name, [.. stored.Select(v => v is null ? default! : (TStored)v)], isValid: [.. stored.Select(v => v is not null)]);

        public override object?[]? Read(FieldData column, bool isArray) => column switch
        {
            ArrayFieldData<TStored> arrays when isArray => [.. arrays.Data.Select(array => array?.Cast<object>().ToArray())],
            FieldData<TStored> values when !isArray => [.. values.Data.Select((v, row) => values.IsNull(row) ? null : (object)v)],
            _ => null,
        };
    }
}
