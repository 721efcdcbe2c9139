using System.Collections.Immutable;
using System.Text.RegularExpressions;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Import.Literals;
using MiniMilvus.Import.Rows;
using MiniMilvus.Import.Values;
using CoreSchema = MiniMilvus.Core.Schema.CollectionSchema;

namespace MiniMilvus.Import.Formats;

/// <summary>The fields that a file can fill, and the rule that matches its column names to them.</summary>
internal sealed partial class ImportFields
{
    /// <summary>In place of a field index: the column becomes a key of the dynamic field.</summary>
    public const int DynamicKey = -1;

    /// <summary>In place of a field index: the column is not read.</summary>
    public const int Skip = -2;

    /// <summary>In place of a field index: the column cannot be stored, so it must have no values.</summary>
    public const int Empty = -3;

    /// <summary>The column in which an export names each row's partition.</summary>
    public const string Partition = "$partition";

    /// <summary>Each row of a JSON file can have other keys, and the names are stored in the job's record.</summary>
    public const int SkippedMax = 32;

    private const int ListedLengthMax = 1000;

    private readonly CollectionSchema _schema;
    private readonly FieldSchema[] _fields;
    private readonly Dictionary<string, int> _byName;
    private readonly ILookup<string, int> _byAnyCase;
    private readonly ImmutableHashSet<string> _skipColumns;

    public ImportFields(CollectionSchema schema, ImportOptions options, ImmutableArray<string> paths)
    {
        _schema = schema;
        _skipColumns = options.SkipColumns;
        RowBytesMax = options.RowBytesMax;
        Numbers = new TextNumbers(options.DecimalMark);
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
        Unfilled = [.. _fields.Where(f => IsExpected(f) && !f.IsPrimaryKey).Select(f => f.Name)];
        VectorBytes = _fields.Sum(f => VectorText.BitsOf(f.DataType) is { } bits ? (long)VectorText.DimOf(f) * bits / 8 : 0);
        DefaultBytes = _fields.Sum(f => (long)(f.DefaultValue?.CalculateSize() ?? 0));
        Folders = FolderColumn.Of(paths, this, options.NullKey);
    }

    /// <inheritdoc cref="ImportOptions.RowBytesMax"/>
    public int RowBytesMax { get; }

    public ImmutableArray<FolderColumn> Folders { get; }

    public TextNumbers Numbers { get; }

    /// <summary>The size of a row's dense vectors on the server, where a null takes as much as a vector.</summary>
    public long VectorBytes { get; }

    /// <summary>What the server adds to a row that leaves out every field with a default value.</summary>
    public long DefaultBytes { get; }

    /// <summary>The first of the columns whose values are not stored.</summary>
    public ImmutableArray<string> Skipped { get; private set; } = [];

    /// <summary>The fields that no row has named so far. They are null or have their default value.</summary>
    public ImmutableArray<string> Unfilled { get; private set; }

    public bool HasDynamicField => _schema.EnableDynamicField;

    /// <summary>For error messages.</summary>
    public string Names => string.Join(", ", _fields.Where(IsExpected).Select(f => f.Name));

    public FieldSchema this[int index] => _fields[index];

    public static bool AcceptsNull(FieldSchema field) => field.Nullable || field.DefaultValue is not null;

    public static bool IsGenerated(FieldSchema field) => field.AutoID || field.IsFunctionOutput;

    /// <summary>Whether the name is that of a field, in any letter case.</summary>
    public bool Contains(string name) => _byName.ContainsKey(name) || _byAnyCase.Contains(name);

    /// <summary>
    /// Returns the target of each column: a field index, <see cref="DynamicKey"/>, <see cref="Skip"/> or <see cref="Empty"/>. An exact
    /// match takes precedence over one in another letter case. Throws <see cref="FormatException"/> if the assignment is ambiguous, or if a
    /// column would be lost.
    /// </summary>
    /// <param name="isLiteral">Every name is a valid dynamic key, even if it resembles a field or the index of pandas.</param>
    public int[] Match(IReadOnlyList<string> names, bool isLiteral = false)
    {
        int[] exact = [.. names.Select(name => MatchExactly(name, isLiteral))];
        var matches = (int[])exact.Clone();
        var columnOf = new string?[_fields.Length];
        for (var i = 0; i < matches.Length; i++)
        {
            if (matches[i] == DynamicKey && !isLiteral && _byAnyCase.Contains(names[i]))
            {
                matches[i] = _byAnyCase[names[i]].Where(f => !exact.Contains(f)).ToList() switch
                {
                    [] => DynamicKey,
                    [var only] => only,
                    var several => throw new FormatException($"'{names[i]}' matches the fields "
                        + $"'{string.Join("' and '", several.Select(f => _fields[f].Name))}'; use the exact name of one"),
                };
            }

            if (matches[i] >= 0)
            {
                columnOf[matches[i]] = columnOf[matches[i]] is not { } other ? names[i] : throw new FormatException(
                    $"expected the field '{_fields[matches[i]].Name}' once, found '{other}' and '{names[i]}'; rename or remove one");
            }
        }

        if (!HasDynamicField && matches.Contains(DynamicKey))
        {
            var lost = Excerpt.Shorten(string.Join(',', names.Where((_, i) => matches[i] == DynamicKey)), ListedLengthMax);
            throw new FormatException($"expected the names of fields ({Names}), found '{lost}', and the collection has no dynamic field; "
                + "add fields, rename the columns, or name them in the option 'skip_columns'");
        }

        return matches;
    }

    /// <summary>Like <see cref="Match"/>, but at least one column must be stored.</summary>
    public int[] MatchAny(IReadOnlyList<string> names)
    {
        var matches = Match(names);
        return matches.Any(m => m is not (Skip or Empty))
            ? matches
            : throw new FormatException($"expected the names of fields ({Names}), found only columns that are skipped");
    }

    /// <summary>The error for a value in a column whose target is <see cref="Empty"/>.</summary>
    public static FormatException NotEmpty(string column, FileValue value) => new(column == Partition
        ? $"the row belongs to the partition {FileValue.Show(value)}, but a job fills only one partition; load the file with "
            + $"'minimilvus import', or name '{Partition}' in the option 'skip_columns'"
        : $"found {FileValue.Show(value)} in a column without a name; name it in the header, or '{column}' in the option 'skip_columns'");

    public void MarkFilled(string field) => Unfilled = Unfilled.Remove(field);

    /// <summary>Empty columns by field index. The dynamic field, which comes last, has none.</summary>
    public RowColumn[] NewColumns() => RowColumn.For(_schema);

    private static bool IsExpected(FieldSchema field) => !field.IsDynamic && !IsGenerated(field) && field.Name != Partition;

    private int MatchExactly(string name, bool isLiteral)
    {
        // The option is split at commas, which a name can also contain.
        var isNamed = !_skipColumns.IsEmpty && name.Split(',', StringSplitOptions.TrimEntries).All(_skipColumns.Contains);
        if (!isNamed && _byName.TryGetValue(name, out var field))
        {
            return field;
        }

        if (isNamed || (!isLiteral && PandasIndex().IsMatch(name)))
        {
            ListAsSkipped(FileValue.Shorten(name));
            return Skip;
        }

        return name == Partition || (!isLiteral && CsvHeader.IsUnnamed(name)) ? Empty : DynamicKey;
    }

    private void ListAsSkipped(string name)
    {
        if (Skipped.Length < SkippedMax && !Skipped.Contains(name))
        {
            Skipped = Skipped.Add(name);
        }
    }

    /// <summary>The name that pandas gives to an unnamed index in Parquet files. Dask uses the other.</summary>
    [GeneratedRegex(@"^__(?:index_level_[0-9]+|null_dask_index)__\z")]
    private static partial Regex PandasIndex();
}
