using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Unicode;
using MiniMilvus.Import.Literals;

namespace MiniMilvus.Import.Values;

/// <summary>
/// A value as a file states it, independent of the file format. Readers produce these, and <see cref="FieldValues"/> alone decides which
/// of them a field accepts. A null is a null reference.
/// </summary>
internal abstract record FileValue
{
    /// <summary>Bounds the objects that one decoded value consists of. No field holds nearly as many elements.</summary>
    public const int ElementsMax = 1 << 20;

    private const int ShownLengthMax = 100;

    /// <summary>Describes the value in an error message.</summary>
    public static string Show(FileValue? value) => value switch
    {
        null => "null",
        Flag flag => flag.Value ? "true" : "false",
        Integer integer => integer.Value.ToString(CultureInfo.InvariantCulture),
        Real real => real.Value.ToString(CultureInfo.InvariantCulture),
        Number number => Shorten(number.Digits),
        Text text => $"'{Shorten(text.Original ?? text.Value)}'",
        Formatted formatted => formatted.Value,
        Bytes bytes => $"{bytes.Value.Length} bytes",
        Json json => JsonText.Show(json.Value.Span),
        Sequence => "a list",
        _ => "an object",
    };

    public static string Shorten(string text) => Excerpt.Shorten(text, ShownLengthMax);

    public sealed record Flag(bool Value) : FileValue;

    public sealed record Integer(long Value) : FileValue;

    public sealed record Real(double Value) : FileValue;

    /// <summary>A number in decimal notation.</summary>
    /// <param name="IsExact">The file declares an exact type (decimal or uint64), so a scalar field must not round it.</param>
    public sealed record Number(string Digits, bool IsExact = false) : FileValue;

    /// <summary>A string. A field of another type parses it.</summary>
    /// <param name="IsJson">The file declares that the string is a JSON document.</param>
    public sealed record Text(string Value, bool IsJson = false) : FileValue
    {
        /// <summary>The spelling in the file, if the value was rewritten.</summary>
        public string? Original { get; init; }
    }

    /// <summary>A date, time, timestamp, interval or UUID in its standard notation. It is never parsed as a number or as JSON.</summary>
    /// <param name="Ticks">For a timestamp, the count since 1970 in the unit of its column.</param>
    public sealed record Formatted(string Value, long? Ticks = null) : FileValue;

    public sealed record Bytes(byte[] Value) : FileValue
    {
        /// <summary>Some writers save text without marking it as a string. A zero byte shows that the bytes are something else.</summary>
        public string? AsText => Value.Contains((byte)0) || !Utf8.IsValid(Value) ? null : Encoding.UTF8.GetString(Value);
    }

    /// <summary>One well-formed JSON value that has not been decoded yet.</summary>
    public sealed record Json(ReadOnlyMemory<byte> Value) : FileValue
    {
        public bool IsNull => Value.Span[0] == 'n';
    }

    /// <summary>A struct, a map or a JSON object.</summary>
    /// <param name="IsStruct">All rows have the same members, so a null also stands for a member that the row does not have.</param>
    public record Members(IReadOnlyList<(string Name, FileValue? Value)> Items, bool IsStruct = false) : FileValue
    {
        public virtual IReadOnlyList<(string Name, FileValue? Value)> Items { get; } = Items;
    }

    /// <summary>A map with numbers as its keys. It avoids a string and an object per element of a sparse vector.</summary>
    public sealed record NumberMap(Sequence Keys, Sequence Values) : Members([])
    {
        public override IReadOnlyList<(string Name, FileValue? Value)> Items => [.. Keys.Items.Select(Show).Zip(Values.Items)];
    }

    public abstract record Sequence : FileValue
    {
        public abstract int Count { get; }

        public abstract IEnumerable<FileValue?> Items { get; }
    }

    public sealed record Elements(IReadOnlyList<FileValue?> Values) : Sequence
    {
        public override int Count => Values.Count;

        public override IEnumerable<FileValue?> Items => Values;
    }

    /// <summary>A list of numbers without nulls. It avoids an object per element of a vector.</summary>
    public sealed record Packed<T>(T[] Values) : Sequence
        where T : unmanaged, INumber<T>
    {
        public override int Count => Values.Length;

        public override IEnumerable<FileValue?> Items => Values.Select<T, FileValue>(
            static v => v is float or double ? new Real(double.CreateTruncating(v)) : new Integer(long.CreateTruncating(v)));
    }
}
