using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Core.Expressions;

/// <summary>
/// Follows a path through a JSON document without building a tree. Of equal keys the first counts. A document that is not JSON has no
/// values, and neither has text that is not Unicode: the proxy lets none in, and a filter is no place to stop a search for one row.
/// </summary>
public sealed class JsonPath(ImmutableArray<JsonStep> steps)
{
    // A step is a key in an object and a number in an array, however it was written: "sales[2024]" and "tags['0']" have both.
    private readonly byte[][] _keys = [.. steps.Select(s => Encoding.UTF8.GetBytes(s.Key ?? Text(s.Index)))];
    private readonly int[] _indices = [.. steps.Select(s => s.Key is null ? s.Index : IndexOf(s.Key))];

    /// <summary>The value at the end of the path; null where there is none.</summary>
    /// <param name="withArrays">Whether an array is to be compared.</param>
    public FilterValue Read(ReadOnlySpan<byte> document, bool withArrays = false)
    {
        var reader = Open(document);
        try
        {
            if (!TryFind(ref reader)) return FilterValue.Null;
            return withArrays && reader.TokenType == JsonTokenType.StartArray ? Array(ref reader) : Value(ref reader);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return FilterValue.Null;
        }
    }

    /// <summary>Reads the value at the end of the path without decoding a string: it is <see cref="FilterValue.Utf8Text"/>.</summary>
    internal FilterValue Read(ReadOnlySpan<byte> document, out ReadOnlySpan<byte> utf8)
    {
        utf8 = default;
        var reader = Open(document);
        try
        {
            if (!TryFind(ref reader)) return FilterValue.Null;
            if (reader.TokenType != JsonTokenType.String) return Value(ref reader);
            utf8 = reader.ValueSpan;
            if (reader.ValueIsEscaped)
            {
                var unescaped = new byte[utf8.Length];
                utf8 = unescaped.AsSpan(0, reader.CopyString(unescaped));
            }

            return Utf8.IsValid(utf8) ? FilterValue.Utf8Text : FilterValue.Null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return FilterValue.Null;
        }
    }

    /// <summary>The elements of the array at the end of the path; false where there is none.</summary>
    /// <param name="withArrays">Whether those that are arrays are to be compared.</param>
    public bool TryReadArray(ReadOnlySpan<byte> document, List<FilterValue> elements, bool withArrays = false)
    {
        elements.Clear();
        var reader = Open(document);
        try
        {
            if (!TryFind(ref reader) || reader.TokenType != JsonTokenType.StartArray) return false;
            while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            {
                elements.Add(withArrays && reader.TokenType == JsonTokenType.StartArray ? Array(ref reader) : Value(ref reader));
                reader.Skip();
            }

            return true;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>The length of the array at the end of the path, or null if there is none.</summary>
    internal long? LengthOf(ReadOnlySpan<byte> document)
    {
        var reader = Open(document);
        try
        {
            if (!TryFind(ref reader) || reader.TokenType != JsonTokenType.StartArray) return null;
            long length = 0;
            for (; reader.Read() && reader.TokenType != JsonTokenType.EndArray; length++) reader.Skip();
            return length;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    private static Utf8JsonReader Open(ReadOnlySpan<byte> document) =>
        new(document, new JsonReaderOptions { MaxDepth = JsonColumn.DepthMax });

    private bool TryFind(ref Utf8JsonReader reader)
    {
        if (!reader.Read()) return false;
        for (int step = 0; step < _keys.Length; step++)
        {
            bool found = reader.TokenType == JsonTokenType.StartArray
                ? TryIndex(ref reader, _indices[step])
                : TryKey(ref reader, _keys[step]);
            if (!found) return false;
        }

        return true;
    }

    private static bool TryKey(ref Utf8JsonReader reader, byte[] key)
    {
        if (reader.TokenType != JsonTokenType.StartObject) return false;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            bool isIt = reader.ValueTextEquals(key);
            reader.Read();
            if (isIt) return true;
            reader.Skip();
        }

        return false;
    }

    private static bool TryIndex(ref Utf8JsonReader reader, int index)
    {
        for (int i = 0; reader.Read() && reader.TokenType != JsonTokenType.EndArray; i++)
        {
            if (i == index) return true;
            reader.Skip();
        }

        return false;
    }

    private static string Text(int index) => index.ToString(CultureInfo.InvariantCulture);

    private static int IndexOf(string key) =>
        int.TryParse(key, NumberStyles.None, CultureInfo.InvariantCulture, out int index) && Text(index) == key ? index : -1;

    private static FilterValue Array(ref Utf8JsonReader reader)
    {
        var elements = new List<FilterValue>();
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            elements.Add(reader.TokenType == JsonTokenType.StartArray ? Array(ref reader) : Value(ref reader));
            reader.Skip();
        }

        return FilterValue.OfArray(elements);
    }

    private static FilterValue Value(ref Utf8JsonReader reader)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.True: return FilterValue.Of(true);
            case JsonTokenType.False: return FilterValue.Of(false);
            case JsonTokenType.String: return FilterValue.Of(reader.GetString()!);
            case JsonTokenType.Number:
                return reader.TryGetInt64(out long integer) ? FilterValue.Of(integer)
                    : reader.TryGetDouble(out double number) ? FilterValue.Of(number) : FilterValue.Null;
            case JsonTokenType.StartObject or JsonTokenType.StartArray: return FilterValue.Other;
            default: return FilterValue.Null;
        }
    }
}
