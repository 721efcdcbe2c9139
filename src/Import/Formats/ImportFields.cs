using System.Collections.Immutable;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Import.Rows;
using MiniMilvus.Import.Values;
using CoreSchema = MiniMilvus.Core.Schema.CollectionSchema;

namespace MiniMilvus.Import.Formats;

/// <summary>The fields that a file can fill, and the rule that matches its column names to them.</summary>
internal sealed class ImportFields
{
    /// <summary>The index for a column that matches no field.</summary>
    public const int None = -1;

    /// <summary>Each row of a JSON file can have other keys, and the names are stored in the job's record.</summary>
    public const int SkippedMax = 32;

    private readonly CollectionSchema _schema;
    private readonly FieldSchema[] _fields;
    private readonly Dictionary<string, int> _byName;
    private readonly ILookup<string, int> _byAnyCase;

    public ImportFields(CollectionSchema schema, char? decimalMark = null)
    {
        _schema = schema;
        Numbers = new TextNumbers(decimalMark);
        FieldSchema[] dynamic = [new() { Name = CoreSchema.DynamicFieldName, DataType = DataType.Json, IsDynamic = true, Nullable = true }];
        _fields =
        [
            .. schema.Fields.Where(f => !f.IsDynamic),
            .. schema.StructArrayFields.Select(
                a => new FieldSchema { Name = a.Name, DataType = DataType.ArrayOfStruct, Nullable = a.Nullable }),
            .. HasDynamicField ? dynamic : [],
        ];
        _byName = _fields.Index().ToDictionary(f => f.Item.Name, f => f.Index, StringComparer.Ordinal);
        _byAnyCase = _fields.Index().Where(f => !IsGenerated(f.Item))
            .ToLookup(f => f.Item.Name, f => f.Index, StringComparer.OrdinalIgnoreCase);
    }

    public TextNumbers Numbers { get; }

    /// <summary>The first of the columns whose values are not stored.</summary>
    public ImmutableArray<string> Skipped { get; private set; } = [];

    public bool HasDynamicField => _schema.EnableDynamicField;

    /// <summary>For error messages.</summary>
    public string Names => string.Join(", ", _fields.Where(f => !f.IsDynamic && !IsGenerated(f)).Select(f => f.Name));

    public FieldSchema this[int index] => _fields[index];

    public static bool AcceptsNull(FieldSchema field) => field.Nullable || field.DefaultValue is not null;

    public static bool IsGenerated(FieldSchema field) => field.AutoID || field.IsFunctionOutput;

    /// <summary>Whether the name is that of a field, in any letter case.</summary>
    public bool Contains(string name) => _byName.ContainsKey(name) || _byAnyCase.Contains(name);

    /// <summary>
    /// Returns the field index of each name. An exact match takes precedence over one in another letter case. Throws
    /// <see cref="FormatException"/> if the assignment is ambiguous.
    /// </summary>
    public int[] Match(IReadOnlyList<string> names, bool ignoresCase = true)
    {
        int[] exact = [.. names.Select(name => _byName.GetValueOrDefault(name, None))];
        var matches = (int[])exact.Clone();
        var columnOf = new string?[_fields.Length];
        for (var i = 0; i < matches.Length; i++)
        {
            if (matches[i] == None && ignoresCase && _byAnyCase.Contains(names[i]))
            {
                matches[i] = _byAnyCase[names[i]].Where(f => !exact.Contains(f)).ToList() switch
                {
                    [] => None,
                    [var only] => only,
                    var several => throw new FormatException($"'{names[i]}' matches the fields "
                        + $"'{string.Join("' and '", several.Select(f => _fields[f].Name))}'; use the exact name of one"),
                };
            }

            if (matches[i] != None)
            {
                columnOf[matches[i]] = columnOf[matches[i]] is not { } other ? names[i] : throw new FormatException(
                    $"expected the field '{_fields[matches[i]].Name}' once, found '{other}' and '{names[i]}'; rename or remove one");
            }
        }

        return matches;
    }

    /// <summary>Like <see cref="Match"/>, but at least one name must match, and the others are skipped.</summary>
    public int[] MatchAny(IReadOnlyList<string> names)
    {
        var matches = Match(names);
        names.Where((_, i) => matches[i] == None).ToList().ForEach(Skip);
        return matches.Any(m => m != None)
            ? matches
            : throw new FormatException($"expected the names of fields ({Names}), found {FileValue.Shorten(string.Join(", ", names))}");
    }

    public void Skip(string column)
    {
        if (Skipped.Length < SkippedMax && FileValue.Shorten(column) is { Length: > 0 } name && !Skipped.Contains(name))
        {
            Skipped = Skipped.Add(name);
        }
    }

    /// <summary>Empty columns by field index. The dynamic field, which comes last, has none.</summary>
    public RowColumn[] NewColumns() => RowColumn.For(_schema);
}
