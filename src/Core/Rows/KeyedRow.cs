namespace MiniMilvus.Core.Rows;

/// <summary>A live row, as far as the rules about keys need it.</summary>
internal readonly record struct KeyedRow(PrimaryKey Key, RowOwner Owner)
{
    /// <summary>Set only where the rows of documents are read, like <see cref="Version"/>.</summary>
    public PrimaryKey Document { get; init; }

    public long Version { get; init; }
}
