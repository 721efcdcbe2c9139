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

    /// <summary>A page may store only how each text differs from the one before it, and the library expands a whole batch.</summary>
    private const int BufferedTexts = 64;

    private const int ObjectBytes = 32;
    private const int EmptyPagesMax = 1024;

    private readonly short _definitionMax = reader.ColumnDescriptor.MaxDefinitionLevel;
    private readonly short[] _definitions = new short[BufferedEntries];
    private readonly short[] _repetitions = new short[BufferedEntries];
    private readonly T[] _values = new T[BufferedEntries];
    private readonly List<T> _list = [];
    private long _unread = group.EntriesOf(reader);
    private int _entry;
    private int _entries;
    private int _value;

    public override string TypeName => typeName;

    public override int Definition => HasEntry() ? _definitions[_entry] : throw Corrupt("ends before its row group does");

    public override bool Continues(int repetition) => HasEntry() && _repetitions[_entry] >= repetition;

    public override void Skip()
    {
        group.Count(ObjectBytes);
        if (Definition == _definitionMax)
        {
            throw Corrupt("has a value where its neighbors have a null");
        }

        _entry++;
    }

    public override FileValue Read()
    {
        group.Count(ObjectBytes);
        if (Definition != _definitionMax)
        {
            throw Corrupt("has a null where its neighbors have a value");
        }

        _entry++;
        return decode(_values[_value++]);
    }

    public override FileValue.Sequence? ReadPacked(int repetition)
    {
        if (pack is null || Definition != _definitionMax)
        {
            return null;
        }

        var run = TakeRun(repetition);
        if (_entry < _entries)
        {
            return pack(run.ToArray());
        }

        // The list may continue in the next batch, which overwrites this one.
        _list.Clear();
        _list.AddRange(run);
        while (Continues(repetition) && Definition == _definitionMax)
        {
            _list.AddRange(TakeRun(repetition));
        }

        return pack([.. _list]);
    }

    /// <summary>Consumes the current value, and those that follow it in its list, up to a null or the end of the batch.</summary>
    private ReadOnlySpan<T> TakeRun(int repetition)
    {
        var following = _repetitions.AsSpan((_entry + 1).._entries);
        var listEnd = following.IndexOfAnyExcept((short)repetition);
        var inList = 1 + (listEnd < 0 ? following.Length : listEnd);
        var firstNull = _definitions.AsSpan(_entry, inList).IndexOfAnyExcept(_definitionMax);
        var run = _values.AsSpan(_value, firstNull < 0 ? inList : firstNull);
        group.Count(run.Length * Unsafe.SizeOf<T>());
        _entry += run.Length;
        _value += run.Length;
        return run;
    }

    private FormatException Corrupt(string problem) =>
        new($"the file is corrupt: column '{reader.ColumnDescriptor.Path.ToDotString()}' {problem}");

    /// <summary>Reads the next batch if this one is used up, which resets <see cref="_entry"/> and <see cref="_value"/>.</summary>
    private bool HasEntry()
    {
        for (var pages = 0; _entry == _entries && _unread > 0 && pages < EmptyPagesMax; pages++)
        {
            // The library reports the end at each page without entries, but continues when it is asked again.
            if (reader.HasNext)
            {
                // It leaves the levels untouched, and so at 0, for a column that has none.
                var count = typeof(T) == typeof(ByteArray) ? BufferedTexts : BufferedEntries;
                _entries = (int)reader.ReadBatch(count, _definitions, _repetitions, _values, out _);
                _unread -= _entries;
                (_entry, _value) = (0, 0);
            }
        }

        return _entry < _entries;
    }
}
