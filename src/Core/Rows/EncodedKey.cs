using System.Buffers.Binary;
using System.Text;

namespace MiniMilvus.Core.Rows;

/// <summary>A primary key as its column stores it, so that it can be compared without decoding a string.</summary>
internal readonly struct EncodedKey : IComparable<EncodedKey>
{
    private readonly ReadOnlyMemory<byte> _utf8;

    public EncodedKey(long number) => Number = number;

    public EncodedKey(ReadOnlyMemory<byte> utf8)
    {
        Span<byte> prefix = [0, 0, 0, 0, 0, 0, 0, 0];
        utf8.Span[..Math.Min(utf8.Length, prefix.Length)].CopyTo(prefix);
        (_utf8, Number) = (utf8, BinaryPrimitives.ReadInt64BigEndian(prefix) ^ long.MinValue);
        IsText = true;
    }

    public bool IsText { get; }

    /// <summary>An integer key, or the first bytes of a string, which decide most comparisons.</summary>
    public long Number { get; }

    public ReadOnlySpan<byte> Utf8 => _utf8.Span;

    /// <summary>The result borrows the column's memory.</summary>
    public static EncodedKey Of(Column keys, int row) =>
        keys is ScalarColumn<long> numbers ? new(numbers.Values.Span[row]) : new(keys.BytesAt(row));

    public static EncodedKey Of(PrimaryKey key) => key.Text is { } text ? new(Encoding.UTF8.GetBytes(text)) : new(key.Number);

    public int CompareTo(EncodedKey other) => Number != other.Number ? Number.CompareTo(other.Number) : Utf8.SequenceCompareTo(other.Utf8);
}
