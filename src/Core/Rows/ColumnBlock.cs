namespace MiniMilvus.Core.Rows;

/// <summary>The storage of one field for a fixed number of rows, which are written in order.</summary>
internal abstract class ColumnBlock(FieldId field, int capacity)
{
    private bool[]? _valid;

    public FieldId Field { get; } = field;

    public abstract bool Accepts(Column? column);

    /// <summary>Copies rows to position <paramref name="at"/>, and returns a view of all rows so far. Earlier views stay valid.</summary>
    public abstract Column Write(int at, Column from, int fromRow, int count);

    protected bool[]? WriteValid(int at, Column from, int fromRow, int count)
    {
        if (from.Valid is { } valid)
        {
            _valid ??= [.. Enumerable.Repeat(true, capacity)];
            Array.Copy(valid, fromRow, _valid, at, count);
        }

        return _valid;
    }
}
