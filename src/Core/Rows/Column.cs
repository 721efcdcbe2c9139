using System.Buffers;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Rows;

/// <summary>The values of one field for a run of rows. Immutable once built.</summary>
public abstract class Column(FieldId field, DataType type, int count, bool[]? valid)
{
    private uint[]? _keyHashes;

    public FieldId Field { get; } = field;
    public DataType Type { get; } = type;

    /// <summary>Rows, nulls included.</summary>
    public int Count { get; private set; } = count;

    /// <summary>
    /// One flag per row, false for a null, whose value is a filler. Null if every row has a value. Flags beyond the last row are ignored.
    /// </summary>
    public bool[]? Valid { get; } = valid;

    /// <summary>About how many bytes the values take in memory.</summary>
    public abstract long Bytes { get; }

    /// <summary>What kind of value a filter finds here.</summary>
    public abstract FilterValueKind FilterKind { get; }

    /// <summary>The storage of variable-length values. Null for other types, and for a column constructed from separate values.</summary>
    internal PackedValues? Packed { get; private set; }

    /// <summary>For a column of primary keys, their hashes, which are computed on first use.</summary>
    internal uint[] KeyHashes => _keyHashes ??= KeyBloomFilter.HashesOf(this);

    /// <summary>Null if all rows were verified when the column was opened.</summary>
    internal RowVerifier? Verifier { get; private set; }

    internal bool IsVariable => this is StringColumn or BytesColumn;

    public bool IsNull(int row) => Valid is not null && !Valid[row];

    /// <summary>A row's value as filters, groups and orders see it. Internal where <see cref="FilterKind"/> is none of a scalar.</summary>
    public abstract FilterValue ValueAt(int row);

    /// <summary>A row's value for messages to people.</summary>
    public string TextAt(int row) => IsNull(row) ? "null" : Text(row);

    /// <summary>A new column with the given rows, in the given order (copies).</summary>
    public abstract Column Take(ReadOnlySpan<int> rows);

    /// <summary>A column without nulls: where this one has them, it has the one value of <paramref name="filler"/>.</summary>
    public abstract Column FillNulls(Column filler);

    /// <summary>Whether rows have the same values, bit for bit: NaN equals itself, 0 is not -0. Fillers of nulls count as values.</summary>
    public abstract bool HasSameValues(int row, Column other, int otherRow, int count);

    /// <summary>Throws Invalid when a value is not what the schema demands: out of range, too long, not finite, no JSON.</summary>
    public abstract void Check(CollectionSchema schema, FieldSchema field, ValueLimits limits);

    /// <summary>Bytes that a row takes when it is encoded.</summary>
    public long EncodedBytesAt(int row) => (Valid is null ? 0 : 1) + ValueBytesAt(row);

    /// <summary>Collects rows of other columns of this type.</summary>
    public abstract ColumnBuilder NewBuilder(FieldSchema field, int rows);

    /// <inheritdoc cref="NewBuilder(FieldSchema, int)"/>
    public abstract ColumnBuilder NewBuilder(int rows);

    /// <summary>
    /// A column for rows that say nothing of the field: its default value, an empty object in the dynamic field, else null.
    /// </summary>
    public abstract Column NewDefault(FieldSchema field, int rows);

    /// <summary>One column after the other. All have this one's field and type.</summary>
    /// <param name="parts">This one first.</param>
    /// <param name="count">Rows of all of them.</param>
    /// <param name="valid">Flags of all of them.</param>
    internal abstract Column Concat(IReadOnlyList<Column> parts, int count, bool[]? valid);

    /// <summary>Allocates storage for rows of this field and type. It must not reference this column's memory.</summary>
    /// <param name="chunks">Receives the native memory, which the caller must free.</param>
    internal abstract ColumnBlock NewBlock(int rows, List<IDisposable> chunks);

    /// <summary>Elements of a vector; 0 for scalars.</summary>
    internal virtual int EncodedDim => 0;

    /// <summary>Bytes of all encoded values.</summary>
    internal abstract long ValueBytes { get; }

    /// <summary>A variable-length value; text is UTF-8. It is valid only as long as the column's memory.</summary>
    internal virtual ReadOnlyMemory<byte> BytesAt(int row) => throw new NotSupportedException($"{Type} has a fixed length");

    /// <summary>The same rows, with variable-length values in <see cref="Packed"/>.</summary>
    internal virtual Column Pack() => Packed is null && IsVariable ? Over(Field, PackedValues.Of(Count, BytesAt), Valid) : this;

    /// <summary>A column of this variable-length type over other values.</summary>
    internal abstract Column Over(FieldId field, PackedValues values, bool[]? valid);

    /// <summary>Must be called before the column is used.</summary>
    internal void VerifyOnUse(RowVerifier verifier)
    {
        Verifier = verifier;
        Packed?.Verifier = verifier;
    }

    internal abstract void Encode(IBufferWriter<byte> to);

    /// <summary>A column of this type over encoded values. Throws Corrupted when they are none.</summary>
    internal abstract Column Decode(FieldId field, int dim, ReadOnlyMemory<byte> values, int count, bool[]? valid);

    private protected void SetPacked(PackedValues values) => (Packed, Count) = (values, values.Count);

    private protected abstract long ValueBytesAt(int row);

    private protected abstract string Text(int row);
}
