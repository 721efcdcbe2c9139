using MiniMilvus.Index.Sealed;

namespace MiniMilvus.Index.Cold;

/// <summary>Identifies the column that a cold index was built from.</summary>
public readonly record struct ColdSource(int Rows, uint Checksum)
{
    /// <summary>Throws <see cref="InvalidDataException"/> unless the row count and checksum match.</summary>
    public void Verify(int rows, uint checksum)
    {
        if (Rows != rows) throw Layouts.Malformed("rows", rows, Rows);
        if (Checksum != checksum) throw Layouts.Malformed("column checksum", $"{checksum:x8}", $"{Checksum:x8}");
    }
}
