using System.Runtime.CompilerServices;
using MiniMilvus.Index.Bitmaps;

namespace MiniMilvus.Index.Scan;

/// <summary>Selects the rows that a search may return. Implement it as a struct, so that the JIT avoids virtual calls.</summary>
public interface IRowFilter
{
    /// <summary>Whether the row may be returned. Must be cheap, and stable during a search.</summary>
    bool Allows(int row);
}

/// <summary>Allows every row.</summary>
public readonly struct AllRows : IRowFilter
{
    /// <inheritdoc/>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool Allows(int row) => true;
}

/// <summary>Allows the rows set in a bitmap, and none past its end.</summary>
public readonly struct RowsIn(BitSet rows) : IRowFilter
{
    private readonly BitSet _rows = rows;

    /// <inheritdoc/>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool Allows(int row) => (uint)row < (uint)_rows.Length && _rows.Get(row);
}

/// <summary>Allows the rows below a bound.</summary>
public readonly struct RowsBelow(int end) : IRowFilter
{
    private readonly int _end = end;

    /// <inheritdoc/>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool Allows(int row) => row < _end;
}

internal readonly struct RowsInBelow(BitSet rows, int end) : IRowFilter
{
    private readonly BitSet _rows = rows;
    private readonly int _end = Math.Min(end, rows.Length);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool Allows(int row) => row < _end && _rows.Get(row);
}
