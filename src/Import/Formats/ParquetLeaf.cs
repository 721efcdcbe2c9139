using System.Runtime.CompilerServices;
using MiniMilvus.Import.Values;
using ParquetSharp;

namespace MiniMilvus.Import.Formats;

/// <summary>A cursor over the entries of one leaf column: their levels and, where an entry is fully defined, its value.</summary>
internal abstract class ParquetLeaf : ParquetNode
{
    private readonly ParquetLeaf[] _self;

    protected ParquetLeaf() => _self = [this];

    /// <summary>The definition level of the next entry.</summary>
    public abstract int Definition { get; }

    protected override ParquetLeaf[] Leaves => _self;

    /// <summary>Whether there is a next entry and it belongs to the current list at this repetition level.</summary>
    public abstract bool Continues(int repetition);

    /// <summary>Consumes an entry without a value.</summary>
    public abstract void Skip();

    /// <summary>Consumes the current list up to its end or its first null. Returns null if the column is not of plain numbers.</summary>
    public abstract FileValue.Sequence? ReadPacked(int repetition);
}

/// <typeparam name="T">The physical type.</typeparam>
/// <param name="decode">Applies the logical type. It must copy byte arrays, which point into the current page.</param>
/// <param name="pack">Null unless the physical values are the numbers themselves.</param>
internal sealed class ParquetLeaf<T>(
    ColumnReader<T> reader, ParquetRowGroup group, string typeName, Func<T, FileValue> decode, Func<T[], FileValue.Sequence>? pack)
    : ParquetLeaf
    where T : unmanaged
{
    private const int BufferedEntries = 4096;
    private const int ObjectBytes = 32;

    private readonly short _definitionMax = reader.ColumnDescriptor.MaxDefinitionLevel;
    private readonly short[] _definitions = new short[BufferedEntries];
    private readonly short[] _repetitions = new short[BufferedEntries];
    private readonly T[] _values = new T[BufferedEntries];
    private readonly List<T> _list = [];
    private int _entry;
    private int _entries;
    private int _value;

    public override string TypeName => typeName;

    public override int Definition => HasEntry() ? _definitions[_entry] : throw Corrupt("ends before its row group does");

    public override bool Continues(int repetition) => HasEntry() && _repetitions[_entry] >= repetition;

    public override void Skip()
    {
        group.Count(ObjectBytes);
        _entry += Definition < _definitionMax ? 1 : throw Corrupt("has a value where its neighbors have a null");
    }

    public override FileValue Read()
    {
        group.Count(ObjectBytes);
        _entry += Definition == _definitionMax ? 1 : throw Corrupt("has a null where its neighbors have a value");
        return decode(_values[_value++]);
    }

    public override FileValue.Sequence? ReadPacked(int repetition)
    {
        if (pack is null || Definition != _definitionMax)
        {
            return null;
        }

        _list.Clear();
        do
        {
            var end = _entry + 1;
            while (end < _entries && _repetitions[end] >= repetition && _definitions[end] == _definitionMax)
            {
                end++;
            }

            var count = end - _entry;
            group.Count(count * Unsafe.SizeOf<T>());
            _list.AddRange(_values.AsSpan(_value, count));
            (_entry, _value) = (end, _value + count);
        }
        while (Continues(repetition) && Definition == _definitionMax);
        return pack([.. _list]);
    }

    private FormatException Corrupt(string problem) =>
        new($"the file is corrupt: column '{reader.ColumnDescriptor.Path.ToDotString()}' {problem}");

    private bool HasEntry()
    {
        if (_entry == _entries && reader.HasNext)
        {
            // The library leaves the levels untouched, and so at 0, for a column that has none.
            _entries = (int)reader.ReadBatch(BufferedEntries, _definitions, _repetitions, _values, out _);
            (_entry, _value) = (0, 0);
        }

        return _entry < _entries;
    }
}
