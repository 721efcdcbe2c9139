using System.Collections;
using System.Globalization;
using Google.Protobuf;
using Google.Protobuf.Collections;
using MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Client;

/// <summary>Converts the values of a filter's placeholders, such as <c>{ids}</c>, to the wire. They are never parsed as syntax.</summary>
internal static class FilterTemplateValues
{
    public static void AddTemplates(this MapField<string, TemplateValue> wire, IDictionary<string, object> templates)
    {
        foreach (var (name, value) in templates)
        {
            wire[name] = Value(name, value);
        }
    }

    private static TemplateValue Value(string name, object? value) => value switch
    {
        bool flag => new() { BoolVal = flag },
        string text => new() { StringVal = text },
        sbyte or byte or short or ushort or int or uint or long or ulong and <= long.MaxValue =>
            new() { Int64Val = Convert.ToInt64(value, CultureInfo.InvariantCulture) },
        double number => new() { FloatVal = number },
        // Through the decimal digits, so that 0.1f equals the literal 0.1 and not 0.10000000149.
        float or decimal =>
            new() { FloatVal = double.Parse(Convert.ToString(value, CultureInfo.InvariantCulture)!, CultureInfo.InvariantCulture) },
        IEnumerable list => new() { ArrayVal = List(name, [.. list.Cast<object?>().Select(element => Value(name, element))]) },
        _ => throw new ArgumentException($"Filter template '{name}': expected a bool, a 64-bit number, a string or a list of them, "
            + $"found {(value is null ? "null" : $"the {value.GetType().Name} {value}")}."),
    };

    private static TemplateArrayValue List(string name, TemplateValue[] values) => values.DistinctBy(v => v.ValCase).ToArray() switch
    {
        [] or [{ HasInt64Val: true }] => new() { LongData = new() { Data = { values.Select(v => v.Int64Val) } } },
        [{ HasBoolVal: true }] => new() { BoolData = new() { Data = { values.Select(v => v.BoolVal) } } },
        [{ HasFloatVal: true }] => new() { DoubleData = new() { Data = { values.Select(v => v.FloatVal) } } },
        [{ HasStringVal: true }] => new() { StringData = new() { Data = { values.Select(v => v.StringVal) } } },
        [{ ArrayVal: not null }] => new() { ArrayData = new() { Data = { values.Select(v => v.ArrayVal) } } },
        _ => new() { JsonData = new() { Data = { values.Select(v => Json(name, v)) } } },
    };

    /// <summary>A list of mixed types is sent as one JSON value per element.</summary>
    private static ByteString Json(string name, TemplateValue value) =>
        ByteString.CopyFromUtf8(ClientJson.Serialize(value switch
        {
            { HasBoolVal: true } => value.BoolVal,
            { HasInt64Val: true } => value.Int64Val,
            { HasFloatVal: true } => value.FloatVal,
            { HasStringVal: true } => value.StringVal,
            _ => throw new ArgumentException($"Filter template '{name}': expected a list of scalars or a list of lists, found both."),
        }));
}
