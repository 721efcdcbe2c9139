namespace MiniMilvus.Index.Postings;

/// <summary>
/// A query term. It adds Factor × w to a row's score, where w is the term's weight in that row. For BM25, <see cref="Saturation"/> is
/// applied to w first.
/// </summary>
public readonly record struct QueryTerm(uint Term, float Factor);
