using System.Text.Json;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Proxy.Ddl;

/// <summary>What a schema may say. Everything it refuses is refused before anything is written.</summary>
internal sealed class SchemaValidator(ProxyOptions options)
{
    private readonly StructValidator _structs = new(options);

    public void Validate(CollectionSchema schema)
    {
        Name("collection", schema.Name);
        var declared = schema.Fields.Count(f => !f.IsDynamic);
        if (declared > options.FieldsMax)
        {
            throw Illegal($"collection '{schema.Name}': expected at most {options.FieldsMax} fields, found {declared}");
        }

        var names = new HashSet<string>(StringComparer.Ordinal);
        StructArray? last = null;
        foreach (var field in schema.Fields)
        {
            if (field.Struct is { } array && !ReferenceEquals(array, last))
            {
                AddName(array.Name);
                _structs.Validate(array, [.. schema.Fields.Where(f => ReferenceEquals(f.Struct, array))]);
                last = array;
            }

            AddName(field.Name);
            if (!field.IsDynamic)
            {
                Field(field);
            }
        }

        foreach (var field in schema.Fields)
        {
            AnalyzerRules.Check(schema, field);
        }

        var keys = schema.Fields.Count(f => f.IsPrimaryKey);
        if (keys != 1)
        {
            throw Illegal($"collection '{schema.Name}': expected one primary key field, found {keys}");
        }

        VectorFields(schema, schema.VectorFields.Count());

        var partitionKeys = schema.Fields.Where(f => f.IsPartitionKey).ToList();
        if (partitionKeys.Count > 1)
        {
            throw Illegal(
                $"there are more than one partition key, field name = {partitionKeys[0].Name}, {partitionKeys[1].Name}: expected one");
        }

        if (schema.Fields.Count(f => f.IsClusteringKey) > 1)
        {
            throw Illegal($"collection '{schema.Name}': expected at most one clustering key");
        }

        void AddName(string name)
        {
            if (!names.Add(name))
            {
                throw Illegal($"duplicated field name '{name}': expected each name once");
            }
        }
    }

    /// <summary>A field that a collection is to have too.</summary>
    public void Addition(CollectionSchema schema, FieldSchema field)
    {
        Field(field);
        AnalyzerRules.Check(schema, field);
        VectorFields(schema, schema.VectorFields.Count() + (field.IsVector ? 1 : 0));
    }

    /// <summary>
    /// Names of collections, fields, aliases, databases, users and roles: a letter or underscore, then letters, digits, underscores.
    /// </summary>
    public void Name(string what, string name, string alsoAllowed = "")
    {
        var isValid = name.Length > 0 && name.Length <= options.NameLengthMax
            && (char.IsAsciiLetter(name[0]) || name[0] == '_')
            && name.All(c => char.IsAsciiLetterOrDigit(c) || c == '_' || alsoAllowed.Contains(c));
        if (!isValid)
        {
            throw MiniMilvusException.Invalid(
                $"Invalid {what} name: '{name}': expected 1 to {options.NameLengthMax} letters, digits or underscores, "
                + "not starting with a digit"
                + (alsoAllowed.Length > 0 ? $"; any of '{alsoAllowed}' may follow the first character" : ""));
        }
    }

    public void Struct(StructArray array, List<FieldSchema> parts)
    {
        _structs.Validate(array, parts);
        parts.ForEach(Field);
    }

    public void Field(FieldSchema field)
    {
        Name("field", field.OwnName);
        if (field.Struct is { } array)
        {
            Name("field", array.Name);
        }
        else if (field.IsVectorList)
        {
            throw MiniMilvusException.Invalid($"array of vector can only be in the struct array field, field name: {field.Name}");
        }

        if (ColumnTypes.Find(field.Type) is null)
        {
            var known = Enum.GetValues<DataType>().Where(
                t => t != DataType.ArrayOfVector && ColumnTypes.Find(ColumnTypes.KeptAs(t)) is not null);
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported,
                $"field '{field.Name}': type {field.Type} is not supported by this server; expected {string.Join(", ", known)}");
        }

        if (field.Type == DataType.FloatVector && (field.Dim < options.DimMin || field.Dim > options.DimMax))
        {
            throw MiniMilvusException.Invalid(
                $"invalid dimension: field '{field.Name}': expected dim {options.DimMin} to {options.DimMax}, found {field.Dim}");
        }

        if (field.WireType == DataType.BinaryVector && (field.Dim < 8 || field.Dim % 8 != 0 || field.Dim > 8 * options.DimMax))
        {
            throw MiniMilvusException.Invalid(
                $"invalid dimension: field '{field.Name}': expected a multiple of 8 up to {8 * options.DimMax}, found {field.Dim}");
        }

        if (field.WireType == DataType.VarChar)
        {
            TextLength(field);
        }

        if (field.IsArray)
        {
            ArrayElements(field);
        }

        if (field.IsPrimaryKey)
        {
            PrimaryKey(field);
        }
        else if (field.IsAutoId)
        {
            throw Illegal($"field '{field.Name}': auto-id is for the primary key only");
        }

        if (field.IsPartitionKey)
        {
            PartitionKey(field);
        }

        if (field.IsClusteringKey
            && (field.Type is DataType.Bool or DataType.Json or DataType.FloatVector || field.WireType == DataType.Geometry))
        {
            throw Illegal($"clustering key field '{field.Name}': expected a number or VarChar, found {field.WireType}");
        }

        if (field.DefaultValueJson is not null)
        {
            DefaultValue(field);
        }
    }

    private void VectorFields(CollectionSchema schema, int count)
    {
        if (count < 1 || count > options.VectorFieldsMax)
        {
            throw Illegal($"collection '{schema.Name}': expected 1 to {options.VectorFieldsMax} vector fields, found {count}");
        }
    }

    private void ArrayElements(FieldSchema field)
    {
        if (ColumnTypes.Find(field.ElementType) is not { FilterKind: not (FilterValueKind.None or FilterValueKind.Json) })
        {
            throw Illegal($"array field '{field.Name}': expected an element_type of Bool, Int8-64, Float, Double or VarChar, "
                + $"found {field.ElementType}");
        }

        if (field.MaxCapacity < 1 || field.MaxCapacity > options.ArrayCapacityMax)
        {
            throw MiniMilvusException.Invalid(
                $"array field '{field.Name}': expected max_capacity 1 to {options.ArrayCapacityMax}, found {field.MaxCapacity}");
        }

        if (field.ElementType == DataType.VarChar)
        {
            TextLength(field);
        }
    }

    private void TextLength(FieldSchema field)
    {
        if (field.MaxLength < 1 || field.MaxLength > options.VarCharBytesMax)
        {
            throw MiniMilvusException.Invalid(
                $"field '{field.Name}': expected max_length 1 to {options.VarCharBytesMax}, found {field.MaxLength}");
        }
    }

    private static void PrimaryKey(FieldSchema field)
    {
        if (field.WireType is not (DataType.Int64 or DataType.VarChar))
        {
            throw Illegal($"primary key field '{field.Name}': expected Int64 or VarChar, found {field.WireType}");
        }

        if (field.IsNullable || field.DefaultValueJson is not null)
        {
            throw Illegal($"primary key field '{field.Name}' cannot be nullable or have a default value");
        }
    }

    private static void PartitionKey(FieldSchema field)
    {
        if (field.IsPrimaryKey)
        {
            throw Illegal($"the partition key field must not be primary field: '{field.Name}' is both");
        }

        if (field.WireType is not (DataType.Int64 or DataType.VarChar))
        {
            throw Illegal($"the data type of partition key should be Int64 or VarChar: found '{field.Name}' of type {field.WireType}");
        }

        if (field.IsNullable)
        {
            throw Illegal($"partition key field '{field.Name}' not support nullable");
        }
    }

    private static void DefaultValue(FieldSchema field)
    {
        if (field.Type == DataType.Json)
        {
            throw Illegal($"field '{field.Name}': a field of type {field.WireType} cannot have a default value");
        }

        using var document = JsonDocument.Parse(field.DefaultValueJson!);
        if (field.WireType == DataType.VarChar
            && System.Text.Encoding.UTF8.GetByteCount(document.RootElement.GetString() ?? "") is var bytes
            && bytes > field.MaxLength)
        {
            throw Illegal($"field '{field.Name}': the default value takes {bytes} bytes, expected at most {field.MaxLength} (max_length)");
        }
    }

    private static MiniMilvusException Illegal(string message) => MiniMilvusException.Invalid(ErrorReason.InvalidParameter, message);
}
