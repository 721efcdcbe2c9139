namespace MiniMilvus.Index.Postings;

/// <summary>
/// BM25 term frequency saturation: a term frequency tf is replaced by tf / (tf + Constant + PerSum × length). The document length is the
/// sum of the row's term frequencies.
/// </summary>
public readonly record struct Saturation(float Constant, float PerSum);
