using System.Runtime.InteropServices;
using System.Text;
using ParquetSharp;
using ParquetSharp.Schema;

namespace MiniMilvus.Proxy.Tests.Import;

/// <summary>
/// A node of a Parquet schema that generates random values. It splits each value into levels as the format specifies, and writes the JSON
/// that a reader must assemble from them.
/// </summary>
internal sealed class ParquetShape(string name, Repetition repetition, ParquetShape.Form form, params ParquetShape[] children)
{
    private const int Letters = 26;

    private static readonly byte[] s_letters = PinnedLetters();

    private readonly List<short> _definitions = [];
    private readonly List<short> _repetitions = [];
    private readonly List<int> _values = [];

    public enum Form
    {
        Bool,
        Int32,
        Int64,
        Float,
        Double,
        String,
        Decimal,
        Struct,
        List,
        Map,

        /// <summary>The repeated group around the element of a list.</summary>
        Element,

        /// <summary>The repeated group around a key and its value.</summary>
        Entry,
    }

    public string Name => name;

    public IEnumerable<ParquetShape> Leaves => children.Length == 0 ? [this] : children.SelectMany(c => c.Leaves);

    public Node ToNode() => form switch
    {
        Form.Bool => new PrimitiveNode(name, repetition, LogicalType.None(), PhysicalType.Boolean),
        Form.Int32 => new PrimitiveNode(name, repetition, LogicalType.None(), PhysicalType.Int32),
        Form.Int64 => new PrimitiveNode(name, repetition, LogicalType.None(), PhysicalType.Int64),
        Form.Float => new PrimitiveNode(name, repetition, LogicalType.None(), PhysicalType.Float),
        Form.Double => new PrimitiveNode(name, repetition, LogicalType.None(), PhysicalType.Double),
        Form.String => new PrimitiveNode(name, repetition, LogicalType.String(), PhysicalType.ByteArray),
        Form.Decimal => new PrimitiveNode(name, repetition, LogicalType.Decimal(2, 0), PhysicalType.FixedLenByteArray, 1),
        Form.List => new GroupNode(name, repetition, [children[0].ToNode()], LogicalType.List()),
        Form.Map => new GroupNode(name, repetition, [children[0].ToNode()], LogicalType.Map()),
        _ => new GroupNode(name, repetition, [.. children.Select(c => c.ToNode())]),
    };

    /// <summary>Generates the value of one row.</summary>
    public string Next(Random random)
    {
        var json = new StringBuilder();
        AddField(random, json, default);
        return json.ToString();
    }

    /// <summary>Writes and forgets the entries of a leaf.</summary>
    public void Write(ColumnWriter writer)
    {
        switch (form)
        {
            case Form.Bool:
                Write(writer, v => v % 2 == 1);
                break;
            case Form.Int32:
                Write(writer, v => v);
                break;
            case Form.Int64:
                Write(writer, v => (long)v);
                break;
            case Form.Float:
                Write(writer, v => (float)v);
                break;
            case Form.Double:
                Write(writer, v => (double)v);
                break;
            case Form.String:
                Write(writer, v => new ByteArray(Marshal.UnsafeAddrOfPinnedArrayElement(s_letters, v % Letters), v % 5));
                break;
            default:
                Write(writer, v => new FixedLenByteArray(Marshal.UnsafeAddrOfPinnedArrayElement(s_letters, v % 2)));
                break;
        }
    }

    private static byte[] PinnedLetters()
    {
        var letters = GC.AllocateArray<byte>(Letters + 4, pinned: true);
        "abcdefghijklmnopqrstuvwxyzABCD"u8.CopyTo(letters);
        return letters;
    }

    private void Write<T>(ColumnWriter writer, Func<int, T> convert)
        where T : unmanaged
    {
        ((ColumnWriter<T>)writer).WriteBatch(
            _definitions.Count, _definitions.ToArray(), _repetitions.ToArray(), _values.Select(convert).ToArray());
        _definitions.Clear();
        _repetitions.Clear();
        _values.Clear();
    }

    private void AddField(Random random, StringBuilder json, Levels levels)
    {
        if (repetition == Repetition.Repeated)
        {
            AddRepeated(random, json, levels);
        }
        else if (repetition == Repetition.Required)
        {
            AddContent(random, json, levels);
        }
        else if (random.Next(3) == 0)
        {
            AddAbsent(levels);
            json.Append("null");
        }
        else
        {
            AddContent(random, json, levels with { Definition = levels.Definition + 1 });
        }
    }

    private void AddRepeated(Random random, StringBuilder json, Levels levels)
    {
        // A few lists are longer than the reader's buffer.
        var count = levels.Depth == 0 && random.Next(5000) == 0 ? random.Next(4000, 9000) : random.Next(4);
        if (count == 0)
        {
            AddAbsent(levels);
        }

        json.Append(form == Form.Entry ? '{' : '[');
        for (var i = 0; i < count; i++)
        {
            var inner = new Levels(levels.Definition + 1, i == 0 ? levels.Repetition : levels.Depth + 1, levels.Depth + 1);
            json.Append(i == 0 ? "" : ",");
            if (form == Form.Entry)
            {
                children[0].AddValue(i, inner);
                json.Append('"').Append(i).Append("\":");
            }

            AddContent(random, json, inner);
        }

        json.Append(form == Form.Entry ? '}' : ']');
    }

    private void AddContent(Random random, StringBuilder json, Levels levels)
    {
        if (form == Form.Struct)
        {
            foreach (var (index, child) in children.Index())
            {
                json.Append(index == 0 ? "{\"" : ",\"").Append(child.Name).Append("\":");
                child.AddField(random, json, levels);
            }

            json.Append('}');
        }
        else if (children.Length > 0)
        {
            children[^1].AddField(random, json, levels);
        }
        else
        {
            var value = random.Next(100_000);
            AddValue(value, levels);
            json.Append(form switch
            {
                Form.Bool => value % 2 == 1 ? "true" : "false",
                Form.String => $"\"{System.Text.Encoding.ASCII.GetString(s_letters, value % Letters, value % 5)}\"",
                Form.Decimal => $"{s_letters[value % 2]}",
                _ => $"{value}",
            });
        }
    }

    private void AddValue(int value, Levels levels)
    {
        _values.Add(value);
        AddLevels(levels);
    }

    private void AddAbsent(Levels levels)
    {
        foreach (var leaf in Leaves)
        {
            leaf.AddLevels(levels);
        }
    }

    private void AddLevels(Levels levels)
    {
        _definitions.Add((short)levels.Definition);
        _repetitions.Add((short)levels.Repetition);
    }

    /// <param name="Depth">The number of repeated ancestors.</param>
    private readonly record struct Levels(int Definition, int Repetition, int Depth);
}
