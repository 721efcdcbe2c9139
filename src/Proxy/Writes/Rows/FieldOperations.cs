using System.Text;
using System.Text.Json;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using Operation = MiniMilvus.Contracts.Wire.Schema.FieldPartialUpdateOp.Types.OpType;

namespace MiniMilvus.Proxy.Writes;

/// <summary>The <c>field_ops</c> of an upsert: the given elements are appended to, or removed from, the stored arrays.</summary>
internal sealed class FieldOperations
{
    private readonly Dictionary<FieldId, Operation> _byField = [];

    public FieldOperations(CollectionSchema schema, UpsertRequest request)
    {
        var named = new HashSet<string>(StringComparer.Ordinal);
        foreach (var (name, operation) in request.FieldOps.Select(o => (o.FieldName, o.Op)))
        {
            if (name.Length == 0 || !named.Add(name))
            {
                throw MiniMilvusException.Invalid(
                    $"field_ops: expected each field_name once, found {(name.Length == 0 ? "an empty one" : $"'{name}' twice")}");
            }

            if (operation != Operation.Replace)
            {
                _byField[Target(schema, request, name, operation).Id] = operation;
            }
        }
    }

    public bool Contains(FieldSchema field) => _byField.ContainsKey(field.Id);

    /// <summary>The new value of one row, as a column of one row. A null or missing array counts as empty.</summary>
    /// <param name="stored">A JSON array, or null.</param>
    /// <param name="given">A JSON array.</param>
    public JsonColumn Apply(FieldSchema field, ReadOnlyMemory<byte>? stored, ReadOnlyMemory<byte> given, int row)
    {
        var elements = stored is { } array ? Elements(array) : [];
        if (_byField[field.Id] == Operation.ArrayAppend)
        {
            elements.AddRange(Elements(given));
        }
        else
        {
            var removed = Elements(given).Select(Comparable).ToHashSet(StringComparer.Ordinal);
            elements.RemoveAll(element => removed.Contains(Comparable(element)));
        }

        var json = string.Join(',', elements.Select(element => element.GetRawText()));
        return elements.Count <= field.MaxCapacity
            ? new JsonColumn(field.Id, new ReadOnlyMemory<byte>[] { Encoding.UTF8.GetBytes($"[{json}]") })
            : throw MiniMilvusException.Invalid($"field '{field.Name}', row {row}: expected at most {field.MaxCapacity} elements "
                + $"(max_capacity), found {elements.Count} after ARRAY_APPEND");
    }

    private static FieldSchema Target(CollectionSchema schema, UpsertRequest request, string name, Operation operation)
    {
        if (operation is not (Operation.ArrayAppend or Operation.ArrayRemove))
        {
            throw MiniMilvusException.Invalid(
                $"field_ops, field '{name}': expected REPLACE, ARRAY_APPEND or ARRAY_REMOVE, found {(int)operation}");
        }

        var field = schema.Find(name);
        if (field is not { IsArray: true, Struct: null })
        {
            var found = field is { Struct: null } ? $"type {field.WireType}" : schema.IsTaken(name) ? "structs" : "no such field";
            throw MiniMilvusException.Invalid($"field_ops, field '{name}': expected an Array field of scalars, found {found}");
        }

        return request.FieldsData.Any(data => data.FieldName == name)
            ? field
            : throw MiniMilvusException.Invalid($"field_ops, field '{name}': expected its elements in the rows, found no such column");
    }

    private static List<JsonElement> Elements(ReadOnlyMemory<byte> array) => [.. JsonElement.Parse(array.Span).EnumerateArray()];

    /// <summary>ArrayMapping writes a number in its shortest form, so equal numbers have equal text, except for the two zeros.</summary>
    private static string Comparable(JsonElement element) => element.ValueKind == JsonValueKind.String
        ? element.GetString()!
        : element.GetRawText() is not "-0" and var text ? text : "0";
}
