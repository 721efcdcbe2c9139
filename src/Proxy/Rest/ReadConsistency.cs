using System.Globalization;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Rest;

/// <summary>The members that choose the moment of a read, as the fields of its message.</summary>
/// <param name="IsDefault">Whether the collection's level applies.</param>
internal readonly record struct ReadConsistency(ConsistencyLevel Level, ulong Guarantee, bool IsDefault, ulong Travel)
{
    public static ReadConsistency Of(JsonMembers read)
    {
        var isNamed = read.Raw("consistencyLevel").Span is not ([] or [(byte)'"', (byte)'"']);
        ConsistencyLevel? level = isNamed ? read.RequiredEnum<ConsistencyLevel>("consistencyLevel") : null;
        var guarantee = Timestamp(read, "guaranteeTimestamp");
        var travel = Timestamp(read, "travelTimestamp");
        if (travel > 0 && guarantee > travel)
        {
            throw RestException.Invalid($"guaranteeTimestamp: expected at most the travelTimestamp {travel}, found {guarantee}");
        }

        return (level, guarantee) switch
        {
            (null, 0) => new(ConsistencyLevel.Bounded, 0, IsDefault: true, travel),
            (ConsistencyLevel.Bounded, 0) => new(ConsistencyLevel.Bounded, ReadTimestampResolver.BoundedMark, IsDefault: false, travel),
            ({ } named, 0) => new(named, 0, IsDefault: false, travel),

            // A message has either such a level or a timestamp. A Strong read satisfies both.
            (ConsistencyLevel.Strong or ConsistencyLevel.Bounded, _) => new(ConsistencyLevel.Strong, 0, IsDefault: false, travel),
            _ => new(ConsistencyLevel.Customized, guarantee, IsDefault: false, travel),
        };
    }

    /// <summary>Timestamps exceed 2^53, so a number may have been rounded to a moment before the write that it should cover.</summary>
    private static ulong Timestamp(JsonMembers read, string name)
    {
        var json = read.Raw(name).Span;
        if (json is [] or [(byte)'0'])
        {
            return 0;
        }

        return json[0] == '"' && ulong.TryParse(read.Text(name), NumberStyles.None, CultureInfo.InvariantCulture, out var timestamp)
            ? timestamp
            : throw read.Unexpected(name, "a string of digits, as a write returns it (JavaScript and jq round such a number)");
    }
}
