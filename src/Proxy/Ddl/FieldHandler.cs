using System.Collections.Immutable;
using System.Globalization;
using Google.Protobuf;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Values;
using WireField = MiniMilvus.Contracts.Wire.Schema.FieldSchema;

namespace MiniMilvus.Proxy.Ddl;

/// <summary>Fields of collections that are there: one more, or longer values.</summary>
internal sealed class FieldHandler(Catalog catalog, SchemaValidator validator)
{
    private const string MaxLength = "max_length";
    private const string MaxCapacity = "max_capacity";
    private const string Description = "field.description";

    public ValueTask<Status> AddAsync(string database, AddCollectionFieldRequest request, CancellationToken ct) =>
        AddAsync(database, request.CollectionName, Parse(request.Schema), ct);

    /// <summary>The later way to add a field, which clients try first.</summary>
    public async ValueTask<AlterCollectionSchemaResponse> AlterSchemaAsync(
        string database, AlterCollectionSchemaRequest request, CancellationToken ct)
    {
        return request.Action?.AddRequest is
            { FieldInfos: [{ FieldSchema: { } field, IndexName: "", ExtraParams: [] }], FuncSchema: [] }
            ? new AlterCollectionSchemaResponse { AlterStatus = await AddAsync(database, request.CollectionName, field, ct) }
            : throw MiniMilvusException.Invalid(ErrorReason.NotSupported,
                "alter collection schema: expected one field to add, without a function or an index; others are not supported");
    }

    private async ValueTask<Status> AddAsync(string database, string name, WireField wire, CancellationToken ct)
    {
        var collection = await catalog.FreshCollectionAsync(database, name, ct);
        TextValues.ParseDefault(wire, collection.Properties);
        var field = AnalyzerRules.WithVersion(wire.ToCore());
        if (!field.IsNullable)
        {
            throw MiniMilvusException.Invalid($"added field must be nullable, please check it, field name = {field.Name}");
        }

        if (field.IsPrimaryKey || field.IsPartitionKey || field.IsDynamic)
        {
            throw MiniMilvusException.Invalid($"not support to add this field, field name = {field.Name}: expected a non-key field");
        }

        if (collection.Schema.IsTaken(field.Name))
        {
            throw MiniMilvusException.Invalid($"duplicate field name: {field.Name}");
        }

        if (field.IsClusteringKey && collection.Schema.Fields.FirstOrDefault(f => f.IsClusteringKey) is { } first)
        {
            throw MiniMilvusException.Invalid($"added field '{field.Name}': the collection has another clustering key, '{first.Name}'");
        }

        validator.Addition(collection.Schema, field);
        await catalog.ExecuteAsync(new AddField(database, collection.Name, field), ct);
        return StatusMapper.Success();
    }

    public async ValueTask<Status> AlterAsync(string database, AlterCollectionFieldRequest request, CancellationToken ct)
    {
        var collection = await catalog.FreshCollectionAsync(database, request.CollectionName, ct);
        var parts = collection.Schema.PartsOf(request.FieldName).ToList();
        var field = collection.Schema.Find(request.FieldName) ?? parts.Select(WholeArray).FirstOrDefault()
            ?? throw MiniMilvusException.Invalid(
                ErrorReason.FieldNotFound, $"field {request.FieldName} not exist in collection '{collection.Name}'");
        foreach (var (key, value) in request.Properties.ToDictionary())
        {
            field = Changed(field, Canonical(key), value);
        }

        field = request.DeleteKeys.Select(Canonical).Aggregate(field, (f, key) => MemoryHints.Keys.Contains(key)
            ? f with { TypeParams = f.TypeParams.Remove(key) }
            : throw MiniMilvusException.Invalid($"{key} is not allowed to delete in collection field param"));
        if (parts is [{ Struct: { } array }, ..])
        {
            validator.Struct(array, [.. parts.Select(part => part with { MaxCapacity = field.MaxCapacity })]);
        }
        else
        {
            validator.Field(field);
        }

        await catalog.ExecuteAsync(new AlterField(database, collection.Name, field), ct);
        return StatusMapper.Success();
    }

    /// <summary>Represents the array of structs that <paramref name="part"/> belongs to, which has no field of its own.</summary>
    private static FieldSchema WholeArray(FieldSchema part) =>
        part with { Name = part.Struct!.Name, Description = part.Struct.Description, TypeParams = part.Struct.TypeParams };

    private static string Canonical(string key) => key == "mmap_enabled" ? MemoryHints.MemoryMap : key;

    private static FieldSchema Changed(FieldSchema field, string key, string value)
    {
        var isWholeArray = field.Name == field.Struct?.Name;
        switch (key)
        {
            case MaxLength when isWholeArray:
                throw MiniMilvusException.Invalid($"{field.Name} can not modify {key}: alter one of its members, as '{field.Name}[NAME]'");
            case MaxLength when field.WireType == DataType.VarChar || field.ElementType == DataType.VarChar:
                return field with { MaxLength = Raised(key, value, field.MaxLength), TypeParams = field.TypeParams.SetItem(key, value) };
            case MaxCapacity when isWholeArray || (field.IsArray && field.Struct is null):
                return field with
                {
                    MaxCapacity = Raised(key, value, field.MaxCapacity),
                    TypeParams = field.TypeParams.SetItem(key, value),
                };
            case MaxLength or MaxCapacity:
                throw MiniMilvusException.Invalid($"{field.Name} can not modify {key}: it is a field of type {field.WireType}"
                    + (key == MaxCapacity && field.Struct is { } array ? $" in an array of structs; alter '{array.Name}' instead" : ""));
            case Description:
                return field with { Description = value };
            case var _ when MemoryHints.Keys.Contains(key):
                return field with { TypeParams = field.TypeParams.SetItem(key, value) };
            default:
                throw MiniMilvusException.Invalid(
                    $"{key} does not allow update in collection field param: "
                    + $"expected one of {MaxLength}, {MaxCapacity}, {Description}, {string.Join(", ", MemoryHints.Keys)}");
        }
    }

    /// <summary>Rows may be as long as the old value allows, and a restore checks them by the new one.</summary>
    private static int Raised(string key, string value, int now) =>
        int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number >= now
            ? number
            : throw MiniMilvusException.Invalid($"{key}: expected a number of at least {now}, the current limit, found '{value}'");

    private static WireField Parse(ByteString schema)
    {
        try
        {
            return WireField.Parser.ParseFrom(schema);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw MiniMilvusException.Invalid($"schema: {schema.Length} bytes are not a valid FieldSchema: {e.Message}");
        }
    }
}
