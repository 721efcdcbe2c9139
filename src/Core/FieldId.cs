using System.Globalization;
using System.Text.Json.Serialization;

namespace MiniMilvus.Core;

/// <summary>A field's id inside its collection; users' fields start at 100, system fields lie below.</summary>
[method: JsonConstructor]
public readonly record struct FieldId(long Value) : IComparable<FieldId>
{
    public static readonly FieldId Timestamp = new(1);
    public static readonly FieldId FirstUserField = new(100);
    public int CompareTo(FieldId other) => Value.CompareTo(other.Value);
    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}
