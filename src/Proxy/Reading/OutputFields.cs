using System.Collections.Immutable;
using Google.Protobuf.Collections;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using CoreField = MiniMilvus.Core.Schema.FieldSchema;
using CoreSchema = MiniMilvus.Core.Schema.CollectionSchema;

namespace MiniMilvus.Proxy.Reading;

/// <summary>
/// What a read returns. '*' is every field, vectors, key and <c>$meta</c> included; a name that is no field is a key of <c>$meta</c> when
/// the collection has one, and then <c>$meta</c> holds just the keys asked for.
/// </summary>
internal sealed class OutputFields
{
    public static readonly OutputFields None = new([], [], []);
    private readonly ImmutableArray<CoreField> _fields;
    private readonly ImmutableSortedSet<string> _dynamicKeys;

    private OutputFields(ImmutableArray<CoreField> fields, ImmutableArray<string> names, ImmutableSortedSet<string> dynamicKeys)
    {
        _fields = fields;
        Ids = [.. fields.Select(f => f.Id)];
        Names = names;
        _dynamicKeys = dynamicKeys;
    }

    /// <summary>The names to report to the client, as it asked for them, each once.</summary>
    public ImmutableArray<string> Names { get; }

    /// <summary>The fields to ask query nodes for, in this order.</summary>
    public ImmutableArray<FieldId> Ids { get; }

    public ImmutableArray<CoreField> Fields => _fields;

    private bool KeepsShadowedKeys { get; init; }

    /// <param name="withKey">Whether the primary key comes along unasked (in a query it does, in a search not).</param>
    public static OutputFields Of(RepeatedField<string> requested, CoreSchema schema, bool withKey)
    {
        var fields = new List<CoreField>();
        var names = new List<string>();
        var keys = ImmutableSortedSet.CreateBuilder<string>(StringComparer.Ordinal);
        var wholeDynamic = false;
        foreach (var name in requested.Select(n => n.Trim()).Distinct())
        {
            if (name == "*")
            {
                foreach (var field in schema.Fields.Where(f => f.Function is null))
                {
                    Add(fields, field);
                    names.Add(field.Struct?.Name ?? field.Name);
                    wholeDynamic |= field.IsDynamic;
                }
            }
            else if (schema.Find(name) is { } field)
            {
                if (field.Function is not null)
                {
                    throw MiniMilvusException.Invalid(ErrorReason.NotAllowedBySchema, $"not allowed to retrieve raw data of field {name}");
                }

                Add(fields, field);
                names.Add(field.Struct?.Name ?? name); // Clients look for the array, which has just these parts then.
                wholeDynamic |= field.IsDynamic;
            }
            else if (schema.PartsOf(name).ToList() is { Count: > 0 } parts)
            {
                parts.ForEach(part => Add(fields, part));
                names.Add(name);
            }
            else if (DynamicKey(name) is { } key && schema.DynamicField is { } dynamicField)
            {
                Add(fields, dynamicField);
                names.Add(key);
                keys.Add(key);
            }
            else
            {
                throw MiniMilvusException.Invalid(ErrorReason.FieldNotFound,
                    $"field {name} not exist: expected one of {string.Join(", ", schema.Fields.Select(f => f.Name))}");
            }
        }

        if (withKey)
        {
            names.Add(schema.PrimaryKey.Name);
            Add(fields, schema.PrimaryKey);
        }

        return new OutputFields([.. fields], [.. names.Distinct()], wholeDynamic ? [] : keys.ToImmutable());
    }

    /// <summary>For a reader that keeps dynamic keys apart from fields, and must not lose a key that has the name of one.</summary>
    public OutputFields WithShadowedKeys() => new(_fields, Names, _dynamicKeys) { KeepsShadowedKeys = true };

    /// <param name="columns">One column for each of <see cref="Ids"/>, in any order.</param>
    public void AddTo(RepeatedField<FieldData> to, ImmutableArray<Column> columns)
    {
        foreach (var field in _fields)
        {
            var column = columns.FirstOrDefault(c => c.Field == field.Id)
                ?? throw MiniMilvusException.Internal($"the query node returned no column for field '{field.Name}'");
            to.AddPart((field.IsDynamic ? Filtered((JsonColumn)column) : column).ToWire(field), field);
        }
    }

    private static void Add(List<CoreField> fields, CoreField field)
    {
        if (!fields.Contains(field))
        {
            fields.Add(field);
        }
    }

    /// <summary><c>color</c>, <c>$meta["color"]</c> and <c>$meta['color']</c> are the same key.</summary>
    private static string? DynamicKey(string name)
    {
        const string prefix = CoreSchema.DynamicFieldName + "[";
        if (!name.StartsWith(prefix, StringComparison.Ordinal))
        {
            return name.AsSpan().ContainsAny('[', '(')
                ? throw MiniMilvusException.Invalid(ErrorReason.NotSupported, $"output field {name}: parts of a JSON value and aggregates "
                    + "are not supported by this server; expected the name of a field or of a dynamic key")
                : name.Length > 0 ? name : null;
        }

        var inner = name[prefix.Length..];
        return inner.Length > 3 && (inner[0] == '"' || inner[0] == '\'') && inner[^2] == inner[0] && inner[^1] == ']' ? inner[1..^2] : null;
    }

    /// <summary>
    /// A row keeps a dynamic key after a field of that name is added (added fields are nullable). Clients merge dynamic keys and fields
    /// into one object, so a result that has the field omits the key.
    /// </summary>
    private JsonColumn Filtered(JsonColumn column)
    {
        var shadowed = _fields.Where(f => f.IsNullable && !KeepsShadowedKeys).Select(f => f.Struct?.Name ?? f.Name)
            .ToHashSet(StringComparer.Ordinal);
        return _dynamicKeys.Count > 0 ? DynamicKeys.Only(column, _dynamicKeys.Except(shadowed))
            : shadowed.Count > 0 ? DynamicKeys.Without(column, shadowed)
            : column;
    }
}
