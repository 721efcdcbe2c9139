namespace MiniMilvus.Core.Rows;

/// <summary>A live row, as far as the rules about keys need it.</summary>
internal readonly record struct KeyedRow(PrimaryKey Key, RowOwner Owner);
