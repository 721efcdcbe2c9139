using System.Collections.Immutable;
using Google.Protobuf.Collections;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Rows;
using MiniMilvus.Import.Formats;
using MiniMilvus.Proxy;
using MiniMilvus.Proxy.Values;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Maintenance.Import;

/// <summary>The collection of an import. It checks rows as the proxy will, and turns them into insert requests.</summary>
internal sealed class ImportTarget
{
    /// <summary>Only the server knows its limits on sizes, and applies them in a dry run.</summary>
    private readonly RowValidator _validator = new(new ProxyOptions { VarCharBytesMax = int.MaxValue, JsonBytesMax = int.MaxValue });

    private readonly DescribeCollectionResponse _described;
    private readonly CollectionRecord _collection;

    public ImportTarget(string name, DescribeCollectionResponse described)
    {
        Name = name;
        _described = described;
        _collection = RecordOf(described);
        FileSchema = described.Schema.Clone();
        FileSchema.Fields.Add(new FieldSchema { Name = ImportFields.Partition, DataType = DataType.VarChar, Nullable = true });
        foreach (var key in FileSchema.Fields.Where(field => field.AutoID))
        {
            key.AutoID = false;
            key.Nullable = true;
        }
    }

    /// <summary>The collection's name or alias.</summary>
    public string Name { get; }

    /// <summary>The columns that a file can have: also its rows' partitions, and keys in place of generated ones.</summary>
    public CollectionSchema FileSchema { get; }

    public Core.Schema.FieldSchema Key => _collection.Schema.PrimaryKey;

    public bool HasVersions => _collection.Properties.ContainsKey(DocumentVersions.VersionProperty);

    /// <summary>The partition of each row, or "" if it names none.</summary>
    public static string[] PartitionsOf(RowChunk chunk)
    {
        var column = chunk.Columns.FirstOrDefault(column => column.FieldName == ImportFields.Partition);
        var names = new Queue<string>(column?.Scalars.StringData?.Data ?? []);
        var valid = column is { ValidData.Count: > 0 } ? column.ValidData : Enumerable.Repeat(column is not null, chunk.Rows);
        return [.. valid.Select(isValid => isValid ? names.Dequeue() : "")];
    }

    /// <summary>Throws Invalid for a value that its field does not accept.</summary>
    public ValidRows Check(RowChunk chunk, CancellationToken ct) =>
        _validator.Validate(_collection, FieldsOf(chunk), (uint)chunk.Rows, KeyRule.Given, isPartial: true, ct);

    public RowVersion[] VersionsOf(ValidRows rows) => RowVersion.Of(_collection, rows);

    /// <summary>One request for each partition of the chunk, with the positions of its rows in the chunk.</summary>
    public List<(InsertRequest Request, int[] Rows)> Split(RowChunk chunk, CancellationToken ct)
    {
        var partitions = PartitionsOf(chunk).Index()
            .GroupBy(row => row.Item, row => row.Index, (name, rows) => (Name: name, Rows: rows.ToArray()))
            .ToList();
        if (partitions is [var only])
        {
            return [(Request(only.Name, chunk.Rows, FieldsOf(chunk)), only.Rows)];
        }

        var valid = Check(chunk, ct);
        ImmutableArray<Column> columns = [valid.Keys!, .. valid.Columns];
        return [.. partitions.Select(part => (Request(part.Name, part.Rows.Length, Take(columns, part.Rows)), part.Rows))];
    }

    private RepeatedField<FieldData> Take(ImmutableArray<Column> columns, int[] rows)
    {
        var taken = new RepeatedField<FieldData>();
        foreach (var column in columns)
        {
            var field = _collection.Schema.Find(column.Field)!;
            taken.AddPart(column.Take(rows).ToInsert(field), field);
        }

        return taken;
    }

    /// <summary>The schema's timestamp makes the request fail if the schema changes, or if the name moves to another collection.</summary>
    private InsertRequest Request(string partition, int rows, RepeatedField<FieldData> columns) => new()
    {
        Base = Key.IsAutoId ? SuppliedKeys.Mark() : null,
        DbName = _described.DbName,
        CollectionName = Name,
        PartitionName = partition,
        SchemaTimestamp = _described.UpdateTimestamp,
        NumRows = (uint)rows,
        FieldsData = { columns },
    };

    private static RepeatedField<FieldData> FieldsOf(RowChunk chunk) =>
        [.. chunk.Columns.Where(column => column.FieldName != ImportFields.Partition)];

    /// <summary>The validator reads only the schema and the properties.</summary>
    private static CollectionRecord RecordOf(DescribeCollectionResponse described)
    {
        var properties = described.Properties.ToDictionary();
        var wire = described.Schema.Clone();
        foreach (var field in wire.Fields)
        {
            TextValues.ParseDefault(field, properties);
        }

        var schema = wire.ToCore(described.CollectionName);
        return new CollectionRecord
        {
            Id = new CollectionId(described.CollectionID),
            Database = described.DbName,
            Name = described.CollectionName,
            Schema = schema with { Fields = [.. schema.Fields.Select((field, i) => field with { Id = new FieldId(i) })] },
            Properties = properties,
            State = DdlState.Created,
            Channels = [],
            Partitions = [],
            CreatedAt = default,
            UpdatedAt = default,
        };
    }
}
