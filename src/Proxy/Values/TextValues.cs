using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Errors;
using NodaTime;

namespace MiniMilvus.Proxy.Values;

/// <summary>Converts Geometry and Timestamptz values, which clients send as text, to their stored form.</summary>
internal static class TextValues
{
    /// <summary>Returns columns of other types unchanged. Throws Invalid, naming the field and the row.</summary>
    public static FieldData Parse(FieldData data, DateTimeZone zone, CancellationToken ct = default)
    {
        var scalars = (data.Type, data.Scalars) switch
        {
            (DataType.Geometry, { GeometryWktData.Data: var texts }) =>
                new ScalarField { GeometryWktData = new() { Data = { Convert(texts, GeometryText.Normalize) } } },
            (DataType.Timestamptz, { StringData.Data: var texts }) =>
                new ScalarField { TimestamptzData = new() { Data = { Convert(texts, text => TimestampText.Parse(text, zone)) } } },
            (DataType.Timestamptz, { TimestamptzData.Data: var microseconds }) =>
                new ScalarField { TimestamptzData = new() { Data = { Convert(microseconds, TimestampText.CheckRange) } } },
            _ => null,
        };
        return scalars is null
            ? data
            : new FieldData { Type = data.Type, FieldName = data.FieldName, Scalars = scalars, ValidData = { data.ValidData } };

        List<TStored> Convert<T, TStored>(IList<T> values, Func<T, TStored> convert)
        {
            var stored = new List<TStored>(values.Count);
            try
            {
                foreach (var value in values)
                {
                    ct.ThrowIfCancellationRequested();
                    stored.Add(convert(value));
                }

                return stored;
            }
            catch (FormatException e)
            {
                // Null rows have no entry among the values.
                var row = Enumerable.Range(0, data.ValidData.Count).Where(r => data.ValidData[r])
                    .Skip(stored.Count).FirstOrDefault(stored.Count);
                throw MiniMilvusException.Invalid($"field '{data.FieldName}', row {row}: {e.Message}");
            }
        }
    }

    /// <summary>
    /// Converts the default value of a new field in place. Throws Invalid, also for a Timestamptz in an unknown zone and for a Geometry
    /// without its package.
    /// </summary>
    /// <param name="properties">Of the collection.</param>
    public static void ParseDefault(FieldSchema field, IReadOnlyDictionary<string, string> properties)
    {
        if (field.DataType == DataType.Geometry)
        {
            OptionalPackage.Geometry.Require($"Geometry field '{field.Name}'");
        }

        var zone = field.DataType == DataType.Timestamptz ? TimeZones.Of(properties) : DateTimeZone.Utc;
        try
        {
            switch (field.DataType, field.DefaultValue)
            {
                case (DataType.Geometry, { HasStringData: true } value):
                    value.StringData = GeometryText.Normalize(value.StringData);
                    break;
                case (DataType.Timestamptz, { HasStringData: true } value):
                    value.TimestamptzData = TimestampText.Parse(value.StringData, zone);
                    break;
                case (DataType.Timestamptz, { HasTimestamptzData: true } value):
                    TimestampText.CheckRange(value.TimestamptzData);
                    break;
            }
        }
        catch (FormatException e)
        {
            throw MiniMilvusException.Invalid($"field '{field.Name}', default value: {e.Message}");
        }
    }

    /// <summary>Converts Timestamptz default values to text in place, as DescribeCollection returns them.</summary>
    public static void FormatDefaults(CollectionSchema schema, DateTimeZone zone)
    {
        foreach (var value in schema.Fields.Select(f => f.DefaultValue).Where(v => v is { HasTimestamptzData: true }))
        {
            value.StringData = TimestampText.Format(value.TimestamptzData, zone);
        }
    }
}
