using System.Collections.Concurrent;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.QueryNode.Growing;

/// <summary>The primary key index of a growing segment. Each key has a linked list of its rows, newest first.</summary>
internal sealed class GrowingKeys
{
    public const int None = -1;
    private readonly NumberRows _newestByNumber = new();
    private readonly ConcurrentDictionary<string, int> _newestByText = new(concurrencyLevel: 1, capacity: 64, StringComparer.Ordinal);
    private int[] _previous = new int[256];

    /// <summary>Rows must be added in order, before they are published.</summary>
    public void Add(PrimaryKey key, int row)
    {
        if (row == _previous.Length)
        {
            var larger = new int[_previous.Length * 2];
            _previous.CopyTo(larger, 0);
            Volatile.Write(ref _previous, larger);
        }

        _previous[row] = Newest(key); // Set first, because concurrent readers follow this link.
        if (key.Text is { } text)
        {
            _newestByText[text] = row;
        }
        else
        {
            _newestByNumber.Replace(key.Number, row);
        }
    }

    /// <summary>The newest row of a key, or <see cref="None"/>.</summary>
    public int Newest(PrimaryKey key)
    {
        if (key.Text is not { } text)
        {
            return _newestByNumber.Find(key.Number);
        }

        var row = _newestByText.GetValueOrDefault(text, None);
        Volatile.ReadBarrier(); // Otherwise, on Arm, PreviousRow() could read a stale array that is too short.
        return row;
    }

    /// <summary>The previous row with the same key.</summary>
    public int PreviousRow(int row) => Volatile.Read(ref _previous)[row];
}
