namespace MiniMilvus.Index.Values;

/// <summary>
/// An inclusive range of numbers to look up in a scalar index. It may cover more than a condition matches, because the filter is
/// evaluated again on the rows found.
/// </summary>
internal readonly record struct ValueRange(double Low, double High);
