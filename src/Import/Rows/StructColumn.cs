using System.Text.Json;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Import.Literals;

namespace MiniMilvus.Import.Rows;

/// <summary>Collects an array of structs. In JSON it is an array of objects, each with all parts of the struct.</summary>
internal sealed class StructColumn(StructArrayFieldSchema array)
    : RowColumn(new FieldSchema { Name = array.Name, FieldID = array.FieldID, DataType = DataType.ArrayOfStruct })
{
    private readonly FieldSchema[] _elements =
    [
        .. array.Fields.Select(
            part => new FieldSchema { Name = part.Name, DataType = part.ElementType, TypeParams = { part.TypeParams } }),
    ];

    private readonly FieldData[] _parts = [.. array.Fields.Select(NewPart)];

    /// <summary>Empty columns that collect the structs of one row, one column per part.</summary>
    public RowColumn[] NewParts() => Array.ConvertAll(_elements, element => new RowColumn(element));

    /// <summary>Adds a row that was collected in <see cref="NewParts"/>.</summary>
    public void Add(RowColumn[] columns)
    {
        Append(columns);
        AddRow(isValid: true);
    }

    private protected override void Read(ReadOnlyMemory<byte> json)
    {
        var reader = JsonSplitter.OfWellFormed(json);
        if (reader.TokenType != JsonTokenType.StartArray)
        {
            throw new FormatException($"expected an array of objects, found {JsonText.Show(reader.Token)}");
        }

        var columns = NewParts();
        for (var count = 0; reader.ReadElement(); count++)
        {
            ReadStruct(columns, count, ref reader);
        }

        Append(columns);
    }

    private void Append(RowColumn[] columns)
    {
        for (var i = 0; i < columns.Length; i++)
        {
            var values = columns[i].ToWire();
            _parts[i].Scalars?.ArrayData.Data.Add(values.Scalars);
            _parts[i].Vectors?.VectorArray.Data.Add(values.Vectors);
        }
    }

    private protected override void AddValues(FieldData data)
    {
        data.StructArrays = new StructArrayField();
        foreach (var part in _parts)
        {
            part.ValidData.AddRange(data.ValidData);
            data.StructArrays.Fields.Add(part);
        }
    }

    private static void ReadStruct(RowColumn[] columns, int count, ref JsonSplitter reader)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
        {
            throw new FormatException($"expected an object at element {count}, found {JsonText.Show(reader.Token)}");
        }

        var read = 0;
        while (reader.ReadName())
        {
            var at = 0;
            while (at < columns.Length && !columns[at].IsCalled(reader.Token))
            {
                at++;
            }

            var name = JsonText.Show(reader.Token);
            reader.Read();
            if (at == columns.Length || columns[at].Count > count || reader.TokenType == JsonTokenType.Null)
            {
                throw Unexpected(columns, count, $"{name}: {JsonText.Show(reader.Token)}");
            }

            columns[at].Add(reader.Take());
            read++;
        }

        if (read < columns.Length)
        {
            throw Unexpected(columns, count, $"{read} of them");
        }
    }

    private static FormatException Unexpected(RowColumn[] columns, int count, string found) =>
        new($"expected each of {string.Join(", ", columns.Select(c => c.Name))} once at element {count}, found {found}");

    private static FieldData NewPart(FieldSchema part)
    {
        var data = new FieldData { Type = part.DataType, FieldName = part.Name, FieldId = part.FieldID };
        if (part.DataType == DataType.ArrayOfVector)
        {
            data.Vectors = new VectorField { VectorArray = new() { Dim = VectorText.DimOf(part), ElementType = part.ElementType } };
        }
        else
        {
            data.Scalars = new ScalarField { ArrayData = new ArrayArray { ElementType = part.ElementType } };
        }

        return data;
    }
}
