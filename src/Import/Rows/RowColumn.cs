using System.Text.Json;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Import.Rows;

/// <summary>Collects the values of one field from the rows of a file or a REST request.</summary>
internal class RowColumn(FieldSchema field)
{
    private readonly byte[] _name = System.Text.Encoding.UTF8.GetBytes(field.Name);
    private readonly int _dim = VectorText.BitsOf(field.DataType) is null ? 0 : VectorText.DimOf(field);
    private readonly ScalarField _scalars = new();
    private readonly List<ReadOnlyMemory<byte>> _vectors = [];
    private readonly List<bool> _valid = [];

    public string Name { get; } = field.Name;

    public FieldSchema Field => @field;

    /// <summary>Rows so far.</summary>
    public int Count => _valid.Count;

    /// <summary>The number of rows that name this field, including those that set it to null.</summary>
    public int Named { get; private set; }

    /// <summary>Empty columns for all fields except the dynamic one.</summary>
    public static RowColumn[] For(CollectionSchema schema) =>
    [
        .. schema.Fields.Where(f => !f.IsDynamic).Select(f => new RowColumn(f)),
        .. schema.StructArrayFields.Select(a => new StructColumn(a)),
    ];

    /// <summary>Omits a column that no row names, as gRPC clients do, so that the validator generates, fills or rejects it.</summary>
    /// <param name="dynamic">The document of each row for the dynamic field, or null to omit that field.</param>
    public static List<FieldData> ToWire(RowColumn[] columns, JSONArray? dynamic)
    {
        var wire = columns.Where(c => c.Named > 0).Select(c => c.ToWire()).ToList();
        if (dynamic is not null)
        {
            const string Meta = Core.Schema.CollectionSchema.DynamicFieldName;
            wire.Add(new FieldData { Type = DataType.Json, FieldName = Meta, IsDynamic = true, Scalars = new() { JsonData = dynamic } });
        }

        return wire;
    }

    public bool IsCalled(in Utf8JsonReader property) => property.ValueTextEquals(_name);

    /// <param name="json">One well-formed value.</param>
    public void Add(ReadOnlyMemory<byte> json)
    {
        var isValid = !json.Span.SequenceEqual("null"u8);
        if (isValid)
        {
            Read(json);
        }

        AddRow(isValid);
    }

    /// <summary>Adds a row that omits the field.</summary>
    public void Skip() => _valid.Add(false);

    /// <summary>Counts a row that names the field. A row that is not valid is null.</summary>
    public void AddRow(bool isValid)
    {
        Named++;
        _valid.Add(isValid);
    }

    /// <summary>Adds a vector in its wire form.</summary>
    public void AddVector(ReadOnlyMemory<byte> vector)
    {
        _vectors.Add(vector);
        AddRow(isValid: true);
    }

    /// <summary>Returns the message to which the caller must add one scalar.</summary>
    public ScalarField AddScalar()
    {
        AddRow(isValid: true);
        return _scalars;
    }

    public FieldData ToWire()
    {
        var data = new FieldData { Type = field.DataType, FieldName = field.Name, FieldId = field.FieldID };
        if (_valid.Contains(false))
        {
            data.ValidData.AddRange(_valid);
        }

        AddValues(data);
        return data;
    }

    /// <summary>Takes one value, which is not null.</summary>
    private protected virtual void Read(ReadOnlyMemory<byte> json)
    {
        if (_dim > 0 || field.DataType == DataType.SparseFloatVector)
        {
            _vectors.Add(VectorText.Read(json.Span, field.DataType, _dim));
        }
        else
        {
            ScalarText.Add(_scalars, field.DataType, field.ElementType, json);
        }
    }

    /// <param name="data">Its validity flags are already set.</param>
    private protected virtual void AddValues(FieldData data)
    {
        if (_dim > 0 || field.DataType == DataType.SparseFloatVector)
        {
            data.Vectors = Vectors();
        }
        else
        {
            data.Scalars = _scalars;
        }
    }

    private VectorField Vectors()
    {
        var wire = new VectorField { Dim = _dim };
        switch (field.DataType)
        {
            case DataType.SparseFloatVector:
                wire.SparseFloatVector = new SparseFloatArray();
                wire.SparseFloatVector.Contents.AddRange(_vectors.Select(UnsafeByteOperations.UnsafeWrap));
                break;
            case DataType.FloatVector:
                wire.FloatVector = new FloatArray();
                wire.FloatVector.Data.Capacity = _vectors.Count * _dim;
                foreach (var vector in _vectors)
                {
                    wire.FloatVector.Data.AddRange(System.Runtime.InteropServices.MemoryMarshal.Cast<byte, float>(vector.Span));
                }

                break;
            case DataType.BinaryVector:
                wire.BinaryVector = Joined();
                break;
            case DataType.Float16Vector:
                wire.Float16Vector = Joined();
                break;
            case DataType.Bfloat16Vector:
                wire.Bfloat16Vector = Joined();
                break;
            default:
                wire.Int8Vector = Joined();
                break;
        }

        return wire;
    }

    private ByteString Joined()
    {
        var (bytes, at) = (new byte[_vectors.Sum(v => v.Length)], 0);
        foreach (var vector in _vectors)
        {
            vector.CopyTo(bytes.AsMemory(at));
            at += vector.Length;
        }

        return UnsafeByteOperations.UnsafeWrap(bytes);
    }
}
