using System.Collections.Immutable;
using Google.Protobuf.Collections;
using MiniMilvus.Analysis;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Proxy.Values;
using CoreField = MiniMilvus.Core.Schema.FieldSchema;
using CoreSchema = MiniMilvus.Core.Schema.CollectionSchema;

namespace MiniMilvus.Proxy.Insert;

/// <summary>
/// Station 2: checks all rows against the schema before anything is written, and fills in omitted nullable, default and dynamic fields.
/// </summary>
internal sealed class RowValidator(ProxyOptions options)
{
    private readonly ValueLimits _limits = new(options.VarCharBytesMax, options.JsonBytesMax);

    /// <param name="isPartial">If true, omitted fields and function outputs get no column.</param>
    public ValidRows Validate(
        CollectionRecord collection, RepeatedField<FieldData> fields, uint rows, KeyRule rule, bool isPartial, CancellationToken ct)
    {
        if (rows is 0 or > int.MaxValue)
        {
            throw MiniMilvusException.Invalid($"num_rows: expected at least 1, found {rows}");
        }

        var (schema, zone) = (collection.Schema, TimeZones.Of(collection));
        var given = ByField(schema, fields);
        CheckExpandedSize(schema, given, rows);
        var columns = ImmutableArray.CreateBuilder<Column>(schema.Fields.Length);
        Column? keys = null;
        foreach (var field in schema.Fields)
        {
            given.TryGetValue(field.Id.Value, out var data);
            if (field.IsPrimaryKey)
            {
                keys = Keys(schema, field, data, (int)rows, rule);
                continue;
            }

            if (field.Function is { } function)
            {
                RejectOutput(field, function, data);
                continue;
            }

            if (data is null && isPartial)
            {
                continue;
            }

            var column = data is null ? Missing(field, (int)rows) : Given(field, TextValues.Parse(data, zone, ct), (int)rows);
            column.Check(field.IsDynamic ? WithNamesOfKeys(schema, given) : schema, field, _limits);
            columns.Add(column);
        }

        if (!isPartial)
        {
            columns.AddRange(Outputs(schema, keys is null ? [.. columns] : [.. columns, keys], (int)rows, ct));
        }

        return new ValidRows(columns.ToImmutable(), keys, (int)rows);
    }

    /// <summary>
    /// Returns the schema without the fields whose names may also be dynamic keys. A restored row can have a dynamic key that predates a
    /// field of the same name, in addition to that field's column.
    /// </summary>
    private static CoreSchema WithNamesOfKeys(CoreSchema schema, Dictionary<long, FieldData> given) =>
        schema with { Fields = schema.Fields.RemoveAll(f => f.IsNullable && given.ContainsKey(f.Id.Value)) };

    /// <summary>Computes the output columns of the BM25 functions from their text inputs.</summary>
    public static IEnumerable<Column> Outputs(CoreSchema schema, ImmutableArray<Column> given, int rows, CancellationToken ct)
    {
        foreach (var field in schema.Fields.Where(f => f.Function is not null))
        {
            var input = schema.Find(field.Function!.Input)!;
            var texts = given.FirstOrDefault(c => c.Field == input.Id) as StringColumn
                ?? throw MiniMilvusException.Internal($"field '{field.Name}': no text in input field '{input.Name}'");
            var analyzerOf = FieldAnalyzers.Of(input).ByRow(schema, given);
            var vectors = new ReadOnlyMemory<byte>[rows];
            for (var row = 0; row < rows; row++)
            {
                ct.ThrowIfCancellationRequested();
                vectors[row] = TokenCounts.Of(analyzerOf(row), texts.Values.Span[row]);
            }

            yield return new SparseVectorColumn(field.Id, vectors);
        }
    }

    /// <summary>Null vectors and omitted fields take memory that the size of the request does not show.</summary>
    private void CheckExpandedSize(CoreSchema schema, Dictionary<long, FieldData> given, uint rows)
    {
        // Counts vector elements and characters, each of which takes at least a byte.
        var rowBytes = schema.Fields.Sum(field => field.Type switch
        {
            Core.Schema.DataType.FloatVector => field.Dim,
            Core.Schema.DataType.VarChar when !given.ContainsKey(field.Id.Value) => field.DefaultValueJson?.Length ?? 1,
            _ => 1L,
        });
        if (rows * rowBytes > options.RequestBytesMax)
        {
            throw MiniMilvusException.Invalid(ErrorReason.MessageTooLarge,
                $"{rows} rows exceed {options.RequestBytesMax} bytes, including nulls and default values; send them in batches");
        }
    }

    private static void RejectOutput(CoreField field, TextFunction function, FieldData? data)
    {
        if (data is not null)
        {
            throw MiniMilvusException.Invalid(
                $"field '{field.Name}' is generated by the function '{function.Name}' from '{function.Input}': expected no values for it");
        }
    }

    private static Dictionary<long, FieldData> ByField(CoreSchema schema, RepeatedField<FieldData> fields)
    {
        var given = new Dictionary<long, FieldData>(fields.Count);
        foreach (var data in fields)
        {
            if (data.FieldCase == FieldData.FieldOneofCase.StructArrays)
            {
                foreach (var (part, values) in StructMapping.PartsOf(schema, data))
                {
                    Add(part, values);
                }

                continue;
            }

            // Some clients name the dynamic column "$meta", and others leave it unnamed.
            var isDynamic = data.IsDynamic || data.FieldName == CoreSchema.DynamicFieldName;
            var field = isDynamic ? schema.DynamicField : schema.Find(data.FieldName);
            if (field is null or { Struct: not null })
            {
                throw isDynamic
                    ? MiniMilvusException.Invalid($"collection '{schema.Name}' has no dynamic field, but the request carries one")
                    : MiniMilvusException.Invalid(ErrorReason.FieldNotFound,
                        $"field {data.FieldName} not exist in collection '{schema.Name}': "
                        + $"expected {string.Join(", ", NamesOf(schema))}");
            }

            Add(field, data);
        }

        return given;

        void Add(CoreField field, FieldData data)
        {
            if (!given.TryAdd(field.Id.Value, data))
            {
                throw MiniMilvusException.Invalid($"field '{field.Name}' comes twice");
            }
        }
    }

    private static IEnumerable<string> NamesOf(CoreSchema schema) =>
        schema.Fields.Where(f => !f.IsDynamic).Select(f => f.Struct?.Name ?? f.Name).Distinct();

    private Column? Keys(CoreSchema schema, CoreField field, FieldData? data, int rows, KeyRule rule)
    {
        if (data is null && field.IsAutoId && rule is KeyRule.BySchema or KeyRule.Either)
        {
            return null;
        }

        if (data is not null && field.IsAutoId && rule == KeyRule.BySchema)
        {
            throw MiniMilvusException.Invalid(
                $"primary key field '{field.Name}' is auto-id: its values are generated, expected no such column");
        }

        // Some clients send the column without values.
        if (data is null or
            { Scalars: { DataCase: ScalarField.DataOneofCase.None } or { LongData.Data.Count: 0 } or { StringData.Data.Count: 0 } })
        {
            throw MiniMilvusException.Invalid(
                $"primary key field '{field.Name}': expected {rows} keys"
                + $"{(rule == KeyRule.Given ? ", which name the rows to replace" : "")}, found none");
        }

        var keys = data.ToColumn(field, rows);
        if (keys.Valid is not null)
        {
            throw MiniMilvusException.Invalid($"primary key field '{field.Name}': a key cannot be null");
        }

        keys.Check(schema, field, _limits);
        return keys;
    }

    private static Column Given(CoreField field, FieldData data, int rows)
    {
        var column = data.ToColumn(field, rows);
        return column.Valid is not null && field.DefaultValueJson is not null
            ? column.FillNulls(ColumnTypes.Of(field).NewDefault(field, 1))
            : column;
    }

    /// <summary>Returns the column for a field that the request omits. Throws if the field is required.</summary>
    public static Column Missing(CoreField field, int rows) =>
        field.DefaultValueJson is not null || field.IsDynamic || field.IsNullable
            ? ColumnTypes.Of(field).NewDefault(field, rows)
            : throw MiniMilvusException.Invalid(
                $"field '{field.Name}': expected {rows} values, found no such column, "
                + "and the field is neither nullable nor has a default value");
}
