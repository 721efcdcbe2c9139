using System.Globalization;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// Converts the numbers of <see cref="KeyGenerator"/> to keys. A VarChar key has the number's 16 decimal digits. If they do not fit, it has
/// a tilde, which row numbers and codes lack, and as many of the last digits in base 62 as do fit: <c>~0Fq3xZk</c>.
/// </summary>
internal static class GeneratedKeys
{
    public const long Lowest = 1L << 52;
    public const int DecimalLength = 16;

    private const char Mark = '~';
    private const string Digits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

    /// <summary>Enough for every number below 2^53.</summary>
    private const int DigitsMax = 9;

    /// <summary>How many consecutive numbers have different keys in this field.</summary>
    public static long CapacityOf(FieldSchema field)
    {
        if (!IsShort(field))
        {
            return long.MaxValue;
        }

        var capacity = 1L;
        for (var digit = 1; digit < ShortLength(field); digit++)
        {
            capacity *= Digits.Length;
        }

        return capacity;
    }

    public static PrimaryKey ToKey(FieldSchema field, long number) =>
        field.Type == DataType.VarChar ? new PrimaryKey(ToText(field, number)) : new PrimaryKey(number);

    public static Column ToColumn(FieldSchema field, long[] numbers) => field.Type == DataType.VarChar
        ? new StringColumn(field.Id, Array.ConvertAll(numbers, number => ToText(field, number)))
        : new ScalarColumn<long>(field.Id, field.Type, numbers);

    /// <summary>The id from which this key would be generated. Null if there is none.</summary>
    public static long? IdOf(FieldSchema field, PrimaryKey key, long origin)
    {
        if (field.Type != DataType.VarChar)
        {
            return key.Number >= origin ? key.Number - origin : null;
        }

        var text = key.ToString();
        if (IsShort(field))
        {
            return IdOfShort(field, text, origin);
        }

        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number >= origin
            ? number - origin
            : null;
    }

    private static long? IdOfShort(FieldSchema field, string text, long origin)
    {
        if (text.Length != ShortLength(field) || text[0] != Mark)
        {
            return null;
        }

        var lastDigits = 0L;
        foreach (var character in text.AsSpan(1))
        {
            var digit = Digits.IndexOf(character, StringComparison.Ordinal);
            if (digit < 0)
            {
                return null;
            }

            lastDigits = (lastDigits * Digits.Length) + digit;
        }

        var capacity = CapacityOf(field);
        return (lastDigits - (origin % capacity) + capacity) % capacity;
    }

    private static string ToText(FieldSchema field, long number)
    {
        // Lower numbers come from the idempotency receipts that earlier releases stored.
        if (!IsShort(field) || number < Lowest)
        {
            return number.ToString(CultureInfo.InvariantCulture);
        }

        Span<char> text = stackalloc char[ShortLength(field)];
        text[0] = Mark;
        for (var i = text.Length - 1; i > 0; i--)
        {
            text[i] = Digits[(int)(number % Digits.Length)];
            number /= Digits.Length;
        }

        return new string(text);
    }

    private static bool IsShort(FieldSchema field) => field is { Type: DataType.VarChar, MaxLength: > 0 and < DecimalLength };

    private static int ShortLength(FieldSchema field) => Math.Min(field.MaxLength, 1 + DigitsMax);
}
